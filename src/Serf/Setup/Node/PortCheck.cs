using System;
using System.Net.Sockets;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Formats;

namespace Serf.Setup.Node;

/// <summary>Holds the gossip port of a node that is about to join, and finds firewalls in the way.</summary>
internal sealed class PortCheck : IDisposable
{
    private readonly GossipSockets _port;

    /// <exception cref="SerfException">The port is in use.</exception>
    public PortCheck(in NodeAddress bind)
    {
        try
        {
            _port = GossipSockets.Open(bind);
        }
        catch (SerfException exception)
        {
            string reason = exception.Message[(exception.Message.LastIndexOf(": ", StringComparison.Ordinal) + 2)..];
            throw new SerfException(
                $"cannot use port {bind.Port} on {bind.IpText()}: {reason}. Stop the program that uses it, or choose "
                + "another with -bind. If that is an agent from an earlier 'serf init' or 'serf join', run "
                + "'serf reset' as its user");
        }
    }

    public NodeAddress Bound => _port.Address;

    /// <returns>The response, once the cluster has admitted this node and can reach it.</returns>
    /// <exception cref="SerfException">It has not, or cannot.</exception>
    public AdmissionResponse Admit(InviteClient client, BoxKey key, ByteString name, in NodeAddress own)
    {
        // The key may have been rotated since the response, or packets were lost.
        const int AttemptCountMax = 3;
        for (int attempt = 1; ; attempt++)
        {
            AdmissionResponse admission = client.Ask(key, name, own);
            if (Run(admission, client.Inviter, own) is not { } error)
            {
                return admission;
            }

            if (attempt == AttemptCountMax)
            {
                throw new SerfException(error + ". Then repeat this command, with the same token");
            }
        }
    }

    /// <summary>
    /// Pings the inviter, and asks it to ping this node. It has dialed this node after the admission. The pings leave
    /// from another port, because firewalls let replies in, which would hide a missing rule.
    /// </summary>
    /// <returns>Null, or what is blocked.</returns>
    public string? Run(AdmissionResponse admission, in NodeAddress inviter, in NodeAddress own)
    {
        using GossipProbe probe = new(admission.ToKeyring(), admission.ClusterLabel, Bound);
        Socket other = probe.Socket;
        for (int count = 0; count < GossipProbe.PingCount && !(IsReadable(other) && IsReached); count++)
        {
            probe.Ping(inviter, back: own);
            Socket awaited = !IsReadable(other) ? other : !IsReadable(_port.Packets) ? _port.Packets : _port.Listener;
            _ = awaited.Poll(GossipProbe.PingInterval, SelectMode.SelectRead);
            count -= IsReadable(awaited) ? 1 : 0;
        }

        string inbound = (IsReadable(_port.Listener), IsReadable(_port.Packets)) switch
        {
            (false, false) => "TCP and UDP",
            (false, true) => "TCP",
            _ => "UDP",
        };
        return !IsReadable(other) ? $"UDP to {inviter} is blocked, or its replies are. Allow it in the firewalls"
            : IsReached ? CheckAdvertised(admission, inviter)
            : $"the cluster cannot reach this node at {own} over {inbound}. Allow port {own.Port} in the firewalls, "
                + "or set the right address with -advertise";
    }

    public void Dispose() => _port.Dispose();

    private bool IsReached => IsReadable(_port.Packets) && IsReadable(_port.Listener);

    private static bool IsReadable(Socket socket) => socket.Poll(TimeSpan.Zero, SelectMode.SelectRead);

    // Gossip goes to the advertised address, whichever the token has.
    private string? CheckAdvertised(AdmissionResponse admission, in NodeAddress inviter)
    {
        if (admission.Advertised.IsNone || admission.Advertised.Canonical() == inviter.Canonical())
        {
            return null;
        }

        using GossipProbe probe = new(admission.ToKeyring(), admission.ClusterLabel, Bound);
        return probe.IsAcked(admission.Advertised)
            ? null
            : $"the inviting node responds at {inviter}, but advertises {admission.Advertised}, where this node cannot "
                + $"reach it. Correct that there with 'serf init -advertise={inviter}' or -iface";
    }
}
