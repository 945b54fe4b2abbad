using System;
using System.Collections.Generic;
using Serf.Agent.Api;
using Serf.Agent.Configuration;
using Serf.Agent.State;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cluster.Members;
using Serf.Hosts;
using Serf.Net.Addresses;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary>Tries a new name and new addresses before they are saved, so that a typo takes no node down.</summary>
/// <param name="before">The settings of the files so far.</param>
/// <param name="options">The settings that the node will have.</param>
internal sealed class ChangeCheck(AgentConfig before, AgentOptions options, CliContext context)
{
    /// <exception cref="SerfException">The agent could not open a new HTTP port.</exception>
    public void CheckHttp()
    {
        string address = options.Get(Settings.HttpAddress);
        if (!IsChanged(Settings.HttpAddress) || UnixEndPoint.HasScheme(address)
            || HostPort.Read(address, out _, out ushort port) is not null)
        {
            return;
        }

        // The agent may hold the port itself, so only the host can be tried.
        bool isOwn = HostPort.Read(before.Get(Settings.HttpAddress), out _, out ushort old) is null && old == port;
        try
        {
            ClientListener.Open(isOwn ? address[..address.LastIndexOf(':')] + ":0" : address, default).Socket.Dispose();
        }
        catch (SerfException exception)
        {
            throw new SerfException("-http-addr: " + exception.Message + ". Nothing was changed");
        }
    }

    /// <summary>Checks a node that is set up.</summary>
    /// <exception cref="SerfException">The node would not start, or would lose its cluster.</exception>
    public void Run()
    {
        CheckHttp();
        using RpcClient? agent = LocalAgent.TryConnect(before, options);
        List<RpcMember> members = agent?.MembersOfCluster() ?? [];
        string? name = agent?.OwnName();
        NodeAddress own = members.Find(one => one.Name.ToString() == name).Address.Canonical();
        members.RemoveAll(one => one.Address.Canonical() == own);
        if (IsChanged(Settings.NodeName))
        {
            CheckName(agent is null ? null : members);
        }

        bool isRebound = IsChanged(Settings.Bind) || IsChanged(Settings.Interface);
        if (isRebound)
        {
            CheckBind(own);
        }

        if (IsChanged(Settings.Advertise))
        {
            CheckAdvertised(isRebound ? [] : members.FindAll(static one => one.Status == "alive"), name ?? "");
        }
    }

    private bool IsChanged(TextSetting setting) =>
        before.Has(setting) ? before.Get(setting) != options.Get(setting) : options.Config.Has(setting);

    /// <param name="others">Null if the agent is not running. Its file then tells.</param>
    private void CheckName(List<RpcMember>? others)
    {
        string name = options.Get(Settings.NodeName);
        if (others?.Exists(one => one.Name.ToString() == name && (one.Status == "alive" || one.IsExpected))
            ?? MemberFile.NameFor(name, options.Config, new ConfigWarnings(isCheck: false)) != name)
        {
            throw new SerfException("-node: " + VisibleText.Of(name) + " is the name of another member. Choose "
                + "another, or first remove that member with 'serf force-leave -prune'. Nothing was changed");
        }
    }

    /// <param name="own">The address of the running agent; none without one.</param>
    private void CheckBind(NodeAddress own)
    {
        NodeAddress bind = SetupAddress.NetworkOf(options).Bind;
        bool isOwn = !own.IsNone && bind.Canonical() == own;
        if (JoinAddress.Split(before.Get(Settings.Bind), SetupAddress.DefaultPort, out string host, out ushort port)
            is null && port == bind.Port)
        {
            isOwn |= bind.IsUnspecified || !JoinAddress.TryParseLiteral(host, port, out NodeAddress old)
                || old.IsUnspecified || old.HasSameIp(bind);
        }

        // The agent may hold the port itself, so only the address can be tried.
        IDisposable trial = isOwn ? GossipProbe.Open(bind) : new PortCheck(bind);
        trial.Dispose();
    }

    /// <param name="peers">Live members that can ping the running agent at its new address.</param>
    private void CheckAdvertised(List<RpcMember> peers, string name)
    {
        NodeAddress address = SetupAddress.Of(options);
        if (peers.Count > 0 && KeyRenewal.KeyringOf(options) is { } keyring)
        {
            // Each has its own port, so that a late ack is not taken for the other kind.
            NodeAddress bind = SetupAddress.NetworkOf(options).Bind;
            using GossipProbe direct = new(keyring, options.Get(Settings.Label), bind);
            using GossipProbe relayed = new(keyring, options.Get(Settings.Label), bind);
            if (direct.IsAcked(peers.ConvertAll(static one => one.Address)))
            {
                if (relayed.IsRelayed(peers, address, name))
                {
                    return;
                }

                throw new SerfException("-advertise: the other members cannot reach this node at " + address.ToString()
                    + ". Correct the address or the firewalls. Nothing was changed");
            }
        }

        if (!LocalAddresses.IsHere(address))
        {
            context.Error.Write("Warning: " + address.IpText() + " is not an address of this host, and could not be "
                + "tested. Unless it is forwarded here, repeat this command with -advertise=\n");
        }
    }
}
