using System;
using System.IO;
using System.Net.Sockets;
using System.Threading;
using Serf.Cli.Client;
using Serf.Linux.Portable;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Wire.Codec;

namespace Serf.Setup.Node;

/// <summary>Asks the node that has made a token for the keys (<c>docs/protocol/invites.md#exchange</c>).</summary>
/// <param name="timeout">How long an inviter that is unreachable or busy is tried.</param>
internal sealed class InviteClient(InviteToken token, TimeSpan timeout, TextWriter notes)
{
    // An inviter that closes the connection may have been killed at that moment.
    private const int SilenceCountMax = 3;
    private const int AttemptMillisecondsMax = 10_000;
    private const int PauseMilliseconds = 250;

    private readonly long _end = Environment.TickCount64 + (long)timeout.TotalMilliseconds;
    private bool _hasNotedWait;

    /// <summary>The address at which the inviter has accepted the last connection.</summary>
    public NodeAddress Inviter { get; private set; }

    /// <summary>Waits until the inviter is reachable.</summary>
    /// <returns>The address of this host on the route to it.</returns>
    public NodeAddress Reach()
    {
        using Socket socket = Connect();
        return SocketText.Address(socket.LocalEndPoint);
    }

    /// <param name="isBack">See <see cref="AdmissionRequest.IsBack"/>.</param>
    /// <param name="clusterId">See <see cref="AdmissionRequest.ClusterId"/>.</param>
    /// <exception cref="SerfException">The node is not admitted.</exception>
    public AdmissionResponse Ask(
        BoxKey own, ByteString name, NodeAddress address, bool isBack = false, ByteString clusterId = default)
    {
        BoxKey invite = new(token.Seed);
        byte[] content =
            new AdmissionRequest(own.Public, name, address) { IsBack = isBack, ClusterId = clusterId }.ToBytes();
        for (int silenceCount = 0; silenceCount < SilenceCountMax; Thread.Sleep(PauseMilliseconds))
        {
            byte[] box = invite.Seal(content, token.InviterKey) ?? throw new SerfException("the token is invalid");
            byte[]? reply = Exchange(InviteFrame.Of(InviteFrame.Request, [.. invite.Public, .. box]));
            if (reply is [])
            {
                ThrowIfLate($"{token.Address} is busy, or does not respond. Try again");
            }
            else if (reply is not null && own.Open(reply, token.InviterKey) is { } plain
                && AdmissionResponse.Read(plain, box.AsSpan(0, Sodium.NonceSize)) is { } response)
            {
                return response.Refusal.Length == 0
                    ? response
                    : throw new SerfException(VisibleText.Of(response.Refusal, hasLines: false));
            }
            else
            {
                silenceCount++;
            }
        }

        throw new SerfException(
            $"{token.Address} does not know this token, or runs an older Serf. Run 'serf invite' for a new token");
    }

    /// <returns>The body of the response: empty if the inviter is busy or slow, and null if there is none.</returns>
    private byte[]? Exchange(byte[] request)
    {
        using Socket socket = Connect();
        byte[] input = new byte[InviteFrame.ResponseSizeMax];
        long end = Environment.TickCount64 + AttemptMillisecondsMax;
        try
        {
            StreamSocket.SendAll(socket, request);
            for (int length = 0; ;)
            {
                socket.ReceiveTimeout = (int)Math.Max(end - Environment.TickCount64, 1);
                int size = socket.Receive(input.AsSpan(length));
                length += size;
                ReadStatus status =
                    InviteFrame.Read(InviteFrame.Response, input.AsSpan(0, length), out ReadOnlySpan<byte> body);
                if (status != ReadStatus.NeedMore || size == 0)
                {
                    return status == ReadStatus.Ok ? body.ToArray() : null;
                }
            }
        }
        catch (SocketException exception)
        {
            return exception.SocketErrorCode is SocketError.TimedOut or SocketError.WouldBlock ? [] : null;
        }
    }

    private Socket Connect()
    {
        while (true)
        {
            try
            {
                long left = Math.Clamp(_end - Environment.TickCount64, 1000, AttemptMillisecondsMax / 2);
                Socket socket = AgentDialer.Connect(token.Address, (int)left);
                Inviter = SocketText.Address(socket.RemoteEndPoint);
                return socket;
            }
            catch (RpcClientException exception)
            {
                ThrowIfLate($"cannot reach the inviting node: {exception.Message}. Check that its agent runs, and "
                    + $"that firewalls allow TCP and UDP to {token.Address}. If that address is wrong, correct it "
                    + "there with 'serf init -advertise=ADDRESS', and invite again");
                notes.Write(_hasNotedWait ? "" : $"Waiting for the inviting node: {exception.Message}\n");
                _hasNotedWait = true;
                Thread.Sleep(PauseMilliseconds);
            }
        }
    }

    private void ThrowIfLate(string error)
    {
        if (Environment.TickCount64 >= _end)
        {
            throw new SerfException(error);
        }
    }
}
