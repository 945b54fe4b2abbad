using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Invites;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Setup.Service;
using Serf.Net.Addresses;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Crypto;

namespace Serf.Cli.Setup;

/// <summary>The steps of <c>serf init</c> and <c>serf join TOKEN</c> (<c>docs/setup.md</c>).</summary>
internal sealed class NodeSetup(SetupFlags flags, CliContext context)
{
    // The key may have been rotated since the response, or packets were lost.
    private const int PortCheckCountMax = 3;
    private const int StartMillisecondsMax = 30_000;
    private const int PollMilliseconds = 100;

    private readonly SetupSigners _signers = flags.ReadSigners(context);
    private readonly NodePlace _place = flags.Service.Place(flags.Directory, context);

    private bool IsServiceRunning => _place.HasUnit && NodePlace.Manager(context).IsRunning;

    /// <summary>Makes this host the first node of a new cluster.</summary>
    public void Init()
    {
        flags.Service.Begin(_place, _signers.HasOwn, context);
        using SetupFiles files = new(_place, []);
        if (!files.IsWritten)
        {
            AgentNetwork network = NetworkOf(Prepare(files));
            using (IsServiceRunning ? null : new PortCheck(network.Bind))
            {
                Keyring keyring = new();
                keyring.Add(BoxKey.NewSeed());
                _ = files.Begin();
                files.Write(keyring);
            }
        }

        _signers.Write(files);
        string text = "Created an encrypted cluster.";
        Finish(files, text, memberCount: 1, (own, _) => $"{text} The agent is running on {own.Address.Canonical()}.");
    }

    /// <summary>Makes this host a node of the cluster that the token is from.</summary>
    /// <param name="inherits">Whether to take over the inviter's <c>run_signers</c>.</param>
    /// <param name="isEphemeral">Makes the node ephemeral, also if the invite does not.</param>
    public void Join(InviteToken token, TimeSpan timeout, bool inherits, bool isEphemeral)
    {
        AdmissionResponse? admission = null;
        flags.Service.Begin(_place, _signers.HasOwn || inherits, context);
        using SetupFiles files = new(_place, token.InviterKey);
        if (!files.IsWritten)
        {
            InviteClient client = new(token, timeout, context.Error);
            files.Config.Add(Settings.Ephemeral, isEphemeral);
            AgentOptions options = Prepare(files);
            ChooseAddress(files, options, client.Reach());
            WithoutService(() =>
            {
                admission = Enter(files, client, token.Address);
                _signers.ThrowIfIn(admission.ToKeyring());
                files.Write(admission.ToKeyring());
            });
        }
        else
        {
            admission = RenewKeys(files, new InviteClient(token, TimeSpan.Zero, context.Error));
        }

        if (inherits)
        {
            _signers.Inherit(admission);
        }

        _signers.Write(files);
        Finish(
            files,
            $"Admitted as {files.Load().Get(Settings.NodeName)}. The node joins when its agent starts.",
            memberCount: 2,
            static (own, count) => $"Joined as {own.Name}. The cluster has {count} members.");
    }

    private static AgentNetwork NetworkOf(AgentOptions options) =>
        AgentNetwork.Resolve(options, new AddressWait(TimeSpan.Zero, static _ => { }));

    // A host with several addresses advertises the one on the route to the cluster.
    private static void ChooseAddress(SetupFiles files, AgentOptions options, in NodeAddress route)
    {
        AgentNetwork network = NetworkOf(options);
        if (network.Advertise.IsNone && network.Bind.IsUnspecified
            && !LocalAddresses.Choose().Interface.Address.HasSameIp(route))
        {
            files.Config.Add(Settings.Advertise, route.WithPort(network.Bind.Port).ToString());
        }
    }

    /// <returns>The response, once the cluster has admitted this node and can reach it.</returns>
    private static AdmissionResponse Enter(SetupFiles files, InviteClient client, string inviter)
    {
        AgentOptions options = files.Check();
        AgentNetwork network = NetworkOf(options);
        ByteString name = ByteString.FromText(options.Get(Settings.NodeName));
        using PortCheck port = new(network.Bind);
        NodeAddress own = network.Advertised(port.Bound).Canonical();
        BoxKey key = files.Begin();
        for (int attempt = 1; ; attempt++)
        {
            AdmissionResponse admission = client.Ask(key, name, own);
            if (port.Run(admission, client.Inviter, own) is not { } error)
            {
                files.Adopt(Settings.Label, admission.ClusterLabel);
                files.Adopt(Settings.Profile, admission.Profile);
                files.Config.Add(Settings.Ephemeral, admission.IsEphemeral);
                files.Config.Add(
                    Settings.RetryJoin, [inviter, .. admission.Members.ConvertAll(static one => one.ToString())]);

                // The inviter may have sent what this release cannot start with.
                _ = files.Check();
                return admission;
            }

            if (attempt == PortCheckCountMax)
            {
                throw new SerfException(error + ". Then repeat this command, with the same token");
            }
        }
    }

    // The keys may have been rotated since the interrupted run. A node that has joined meanwhile is refused.
    private static AdmissionResponse? RenewKeys(SetupFiles files, InviteClient client)
    {
        AgentOptions options = files.Load();
        AgentNetwork network = NetworkOf(options);
        ByteString name = ByteString.FromText(options.Get(Settings.NodeName));
        AdmissionResponse admission;
        try
        {
            admission = client.Ask(files.Begin(), name, network.Advertised(network.Bind).Canonical());
        }
        catch (SerfException)
        {
            // The written keys are probably still right, and other members can let the node in.
            return null;
        }

        files.WriteKeys(admission.ToKeyring());
        return admission;
    }

    /// <returns>Null if no agent runs.</returns>
    private static RpcClient? TryConnect(AgentOptions options)
    {
        try
        {
            return RpcClient.Connect(options.Get(Settings.RpcAddress), options.Get(Settings.RpcAuth));
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            return null;
        }
    }

    private static bool IsEncrypted(RpcClient agent) =>
        agent.Stats().Exists(static section => section.Value["encrypted"u8].ToString() == "true");

    private static List<RpcMember> LiveMembers(RpcClient agent) =>
        agent.Members().FindAll(static member => member.Status == "alive");

    /// <summary>Checks all that can be checked without another node.</summary>
    private AgentOptions Prepare(SetupFiles files)
    {
        files.ThrowIfInCluster();
        files.Plan(flags.Read());
        AgentOptions options = files.Check();

        // The service may have flags, or an operator has joined it by hand.
        using RpcClient? agent = _place.IsService ? TryConnect(options) : null;
        if (agent is not null && (IsEncrypted(agent) || LiveMembers(agent).Count > 1))
        {
            throw new SerfException(IsEncrypted(agent)
                ? "the running agent already has the key of a cluster; see /etc/default/serf. Nothing was changed"
                : "the running agent is in a cluster without encryption. Run 'serf leave', or see \"Encrypt a running "
                    + "cluster\" in the manual's security page");
        }

        return options;
    }

    // The service has the gossip port.
    private void WithoutService(Action work)
    {
        bool wasRunning = IsServiceRunning;
        try
        {
            Control(wasRunning ? "stop" : null);
            work();
        }
        catch (SerfException) when (wasRunning)
        {
            _ = NodePlace.Control("start", context);
            throw;
        }
    }

    private void Control(string? verb)
    {
        if (verb is not null && NodePlace.Control(verb, context) is { } error)
        {
            throw new SerfException($"{error}. See '{NodePlace.Manager(context).Journal}', and then repeat this command");
        }
    }

    /// <param name="written">The result if the operator has to start the agent.</param>
    /// <param name="running">The result from this node's member and the number of live members.</param>
    private void Finish(SetupFiles files, string written, int memberCount, Func<RpcMember, int, string> running)
    {
        if (!_place.HasUnit)
        {
            files.End();
            string connect = _place == NodePlace.Home(context)
                ? ""
                : $"For other commands, set:\n  export SERF_RPC_ADDR={ShellWord.Of(_place.RpcAddress)}\n";
            context.Output.Write(
                $"{written} To start the agent, run:\n  serf agent -config-dir={ShellWord.Of(_place.ConfigDirectory)}\n"
                + connect);
            Hint.Write(context, ServiceFlags.NoBoot);
            return;
        }

        flags.Service.End(_place, context);
        Control("enable");
        Control("restart");
        AgentOptions options = files.Load();
        for (long end = Environment.TickCount64 + StartMillisecondsMax; Environment.TickCount64 < end;)
        {
            using RpcClient? agent = TryConnect(options);
            if (agent is not null && IsEncrypted(agent) && LiveMembers(agent) is { } all && all.Count >= memberCount)
            {
                string? name = agent.OwnName();
                files.End();
                context.Output.Write(running(all.Find(one => one.Name.ToString() == name), all.Count) + "\n");
                return;
            }

            Thread.Sleep(PollMilliseconds);
        }

        throw new SerfException(
            $"{_place.ConfigPath} is written, but the agent has not {(memberCount > 1 ? "joined" : "started")}. "
            + $"See '{NodePlace.Manager(context).Journal}', and then repeat this command");
    }
}
