using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Deploys.Agent;
using Serf.Http;
using Serf.Jobs.Agent;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Setup.Service;
using Serf.Wire.Crypto;
using static Serf.Setup.Node.LocalAgent;

namespace Serf.Setup.Node;

/// <summary>The steps of <c>serf init</c> and <c>serf join TOKEN</c> (<c>docs/setup.md</c>).</summary>
internal sealed class NodeSetup(SetupFlags flags, CliContext context)
{
    private const int StartMillisecondsMax = 30_000;
    private const int RejoinMillisecondsMax = 3_000;
    private const int PollMilliseconds = 100;

    private readonly SetupSigners _signers = flags.ReadSigners(context);
    private readonly OpenNameEdits _openNames = flags.ReadOpenNames(context);
    private readonly NodePlace _place = flags.Service.Place(flags.Directory, context);

    // The settings before a repeated setup; null for a new node.
    private AgentConfig? _before;
    private ConfigUpdate? _update;
    private bool _needsRestart;

    // A repeated "init" tells a person only what has changed.
    private bool _isBrief;

    private bool WillBeRoot => flags.Service.WillBeRoot(_place);

    // A deploy shows its user what the command prints. A script that reads stdout has taken it apart from stderr.
    private bool IsReadByPerson =>
        context.IsTerminal || (context.Environment("SERF_DEPLOY_NAME") is not null && context.IsErrorApart is false);

    private bool IsServiceRunning => _place.HasUnit && NodePlace.Manager(context).IsRunning;

    /// <summary>Makes this host the first node of a new cluster, or applies the flags to the node that it is.</summary>
    public void Init()
    {
        CheckFlags();
        flags.Service.Begin(_place, _signers.HasOwn, context);
        using SetupFiles files = new(_place, []);
        _signers.PlanRemoval(_place);
        _signers.ThrowIfUnknown(files, admission: null);
        bool isNew = !files.IsSetUp || files.IsWritten;
        _isBrief = !isNew && IsReadByPerson;
        if (files.IsSetUp)
        {
            ConfigUpdate update = BeginUpdate(files);
            _signers.ThrowIfIn(KeyRenewal.KeyringOf(Check(files, update)) ?? throw new SerfException(
                $"{files.KeyringPath} is lost. Get the key back with 'serf join TOKEN', or run 'serf reset'"));
            update.Write();
        }
        else
        {
            AgentOptions options = Prepare(files);
            _ = SetupAddress.Of(options);
            using PortCheck? port = IsServiceRunning ? null : new(SetupAddress.NetworkOf(options).Bind);
            WithoutService(() =>
            {
                Keyring keyring = new();
                keyring.Add(BoxKey.NewSeed());
                _ = files.Begin();
                files.DataOf(options).BeginCluster(context.Output);
                files.Write(keyring);
            });
        }

        WriteSigners(files, isNew);
        string text = isNew
            ? "Created an encrypted cluster."
            : "This node is already in a cluster, and keeps its key ('serf reset' starts over).";
        Finish(files, _isBrief ? "" : text, isJoin: false, memberCount: 1);
    }

    /// <summary>Makes this host a node of the cluster that the token is from, or keeps it one.</summary>
    /// <param name="inherits">Whether to take over the inviter's <c>run_signers</c>.</param>
    /// <param name="isEphemeral">Makes the node ephemeral, also if the invite does not.</param>
    public void Join(InviteToken token, Flag<TimeSpan> timeout, bool inherits, bool isEphemeral)
    {
        AdmissionResponse? admission = null;
        CheckFlags();
        flags.Service.Begin(_place, _signers.HasOwn || inherits, context);
        using SetupFiles files = new(_place, token.InviterKey);
        _signers.PlanRemoval(_place);
        bool isNew = !files.IsSetUp || files.IsWritten;
        if (!isNew || !inherits)
        {
            _signers.ThrowIfUnknown(files, admission: null);
        }

        if (files.IsSetUp)
        {
            admission = Rejoin(files, token, timeout, isEphemeral);
        }
        else
        {
            InviteClient client = new(token, timeout.Value, context.Error);
            files.Config.Add(Settings.Ephemeral, isEphemeral);
            AgentOptions options = Prepare(files);
            files.Config.Add(Settings.Interface, SetupAddress.InterfaceFor(options, client.Reach()));
            WithoutService(() =>
            {
                admission = Enter(files, client, token.Address);
                _signers.ThrowIfIn(admission.ToKeyring());
                _signers.ThrowIfUnknown(files, admission);
                files.DataOf(options).Enter(admission, client.Inviter, context.Output);
                InheritedNames names = inherits ? admission.Names : InheritedNames.None;
                _openNames.Inherit(names, files.Config, files.Existing, WillBeRoot);
                Readmission.Save(files, admission.Removed);
                files.Write(admission.ToKeyring());
            });
        }

        // Only once: the inviter may still list somebody whose right was taken away here.
        if (inherits && isNew)
        {
            _signers.Inherit(admission);
        }

        WriteSigners(files, isNew);
        string name = files.Load().Get(Settings.NodeName);
        string text = isNew ? $"Admitted as {name}."
            : admission is not null ? $"Admitted again as {name}."
            : $"Already admitted as {name}, so the token was not used.";

        // A node that was a member before is in order also while all others are down.
        Finish(files, text, isJoin: true, memberCount: isNew || admission is not null ? 2 : 1);
    }

    /// <returns>The response, once the cluster has admitted this node and can reach it.</returns>
    private static AdmissionResponse Enter(SetupFiles files, InviteClient client, string inviter)
    {
        AgentOptions options = files.Check();
        AgentNetwork network = SetupAddress.NetworkOf(options);
        ByteString name = ByteString.FromText(options.Get(Settings.NodeName));
        using PortCheck port = new(network.Bind);
        NodeAddress own = network.Advertised(port.Bound).Canonical();
        AdmissionResponse admission = port.Admit(client, files.Begin(), name, own);
        files.Adopt(Settings.Label, admission.ClusterLabel);
        files.Adopt(Settings.Profile, admission.Profile);
        files.Config.Add(Settings.Ephemeral, admission.IsEphemeral);
        files.Config.Add(
            Settings.RetryJoin, [inviter, .. admission.Members.ConvertAll(static one => one.ToString())]);

        // The inviter may have sent what this release cannot start with.
        _ = files.Check();
        return admission;
    }

    // Before the service is installed.
    private void CheckFlags()
    {
        _openNames.Check(WillBeRoot);
        flags.CheckHandlers(context);

        // A new server runs only the last version of a deploy, so there each list is the whole truth.
        if (ServiceFiles.Exists(_place.ConfigPath) && DeployStep.OfThisProcess(context.Environment) is null)
        {
            flags.CheckLists(ConfigFile.Load(_place.ConfigPath, new ConfigWarnings(isCheck: false))[0]);
        }
    }

    private void WriteSigners(SetupFiles files, bool isNew)
    {
        bool isRoot = WillBeRoot;
        _signers.Write(files, isRoot, hasNewRights: isNew || (isRoot && !RootMode.IsOn), _isBrief);
    }

    private ConfigUpdate BeginUpdate(SetupFiles files)
    {
        files.ThrowIfRetired();
        ConfigUpdate update = _update = new(_place);
        _before = files.Existing;
        _needsRestart = files.IsInterrupted;
        update.Replace(flags.Given, flags.Read());
        Edit(update.Config, update.Others);
        return update;
    }

    private void Edit(AgentConfig own, AgentConfig others)
    {
        flags.HandlerEdits.ForEach(edits => edits.Apply(own, others, context.Error));
        _openNames.Apply(own, others);
        if (WillBeRoot)
        {
            RootReview.ThrowIfAllOpen(own);
            RootReview.ThrowIfAllOpen(others);
        }
    }

    private AgentOptions Check(SetupFiles files, ConfigUpdate update)
    {
        AgentOptions options = update.Check();
        SharedQueues.ThrowIfAdded(_before!, options.Config);
        new ChangeCheck(_before!, options, context).Run();
        files.DataOf(options).ThrowIfForeign();
        using RpcClient? agent = TryConnect(files.Existing, options);
        _signers.WarnOfKeptVersions(agent);
        _needsRestart |= NodeUpgrade.Run(_place, options.Config, update.Config, agent, context);
        return options;
    }

    /// <inheritdoc cref="KeyRenewal.Run" path="/returns"/>
    private AdmissionResponse? Rejoin(SetupFiles files, InviteToken token, Flag<TimeSpan> timeout, bool isEphemeral)
    {
        ConfigUpdate update = BeginUpdate(files);
        if (isEphemeral)
        {
            update.Config.Remove(Settings.ReturnsAfterStop);
            update.Config.Add(Settings.Ephemeral, true);
        }

        AgentOptions options = Check(files, update);
        KeyRenewal renewal = new(files, options, context);
        AdmissionResponse? admission = renewal.Run(token, timeout);
        _signers.ThrowIfIn(admission?.ToKeyring() ?? KeyRenewal.KeyringOf(options)!);
        _needsRestart |= renewal.HasRenewed;

        // The members that the node knows may all have gone while it was locked out.
        if (admission is not null && !options.Get(Settings.RetryJoin).Contains(token.Address))
        {
            update.Config.Add(Settings.RetryJoin, [token.Address]);
        }

        update.Write();
        return admission;
    }

    /// <summary>Checks all that can be checked without another node.</summary>
    private AgentOptions Prepare(SetupFiles files)
    {
        files.ThrowIfInCluster();
        files.Plan(flags.Read());
        Edit(files.Config, files.Existing);
        AgentOptions options = files.Check();
        SharedQueues.ThrowIfAdded(files.Existing, options.Config);
        new ChangeCheck(files.Existing, options, context).CheckHttp();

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

    // The service has the gossip port and the event store.
    private void WithoutService(Action work)
    {
        bool wasRunning = IsServiceRunning;
        if (wasRunning && NodePlace.Manager(context).IsInside)
        {
            throw new SerfException("the agent has started this command, and would wait for it. Run it over SSH");
        }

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
            throw new SerfException(
                $"{error}. See '{NodePlace.Manager(context).Journal}', and then repeat this command");
        }
    }

    // Not all can be tried before: the service has another user, and a sandbox.
    private void Restart()
    {
        if (NodePlace.Control("restart", context) is not { } error)
        {
            return;
        }

        ServiceManager manager = NodePlace.Manager(context);
        string cause = "the agent does not start: " + (manager.LastError ?? error) + ". ";
        if (_update?.Undo() == true)
        {
            cause += "The earlier " + _place.ConfigPath + " is back"
                + (manager.Control("restart") is null ? ", and the agent runs with it. " : ", but does not help. ");
        }

        throw new SerfException(cause + "See '" + manager.Journal + "', and then repeat this command");
    }

    // The agent of a node that has missed a rotation runs like any other.
    private void WarnIfCutOff(RpcClient agent)
    {
        for (long end = Environment.TickCount64 + RejoinMillisecondsMax; LiveMembers(agent).Count == 1;)
        {
            if (!agent.MembersOfCluster().Exists(static member => member.IsExpected))
            {
                return;
            }

            if (Environment.TickCount64 >= end)
            {
                context.Error.Write("Warning: this node reaches none of the members that it expects. If they are up, "
                    + "it may have missed a key rotation: run 'serf invite' on one of them, and 'serf join' here\n");
                return;
            }

            Thread.Sleep(PollMilliseconds);
        }
    }

    /// <summary>Names the settings that have changed, and reloads the agent if that is enough.</summary>
    /// <returns>Whether an agent runs with the files as they are now.</returns>
    private bool Apply(SetupFiles files, RpcClient? agent)
    {
        AgentConfig after = files.ReadDirectory();
        List<Setting> changed = Settings.All.FindAll(setting => !setting.IsSame(_before!, after));
        if (changed.Count > 0)
        {
            context.Output.Write($"Changed: {string.Join(", ", changed.ConvertAll(static one => one.Key))}.\n");
        }
        else if (_isBrief)
        {
            context.Output.Write("This node is already set up, and no setting has changed.\n");
        }

        NameRemovals(_before!, after);
        if (agent is null || _needsRestart || !IsEncrypted(agent))
        {
            return false;
        }

        // Only the agent knows what it runs with: an interrupted run may have changed the files.
        ReloadReply reply = agent.Reload();
        return reply.Result == ReloadReply.Failed && changed.Count == 0
            ? throw new SerfException("the running agent rejects its configuration. 'serf reload' names the cause")
            : reply.Result == ReloadReply.Ok;
    }

    private void NameRemovals(AgentConfig before, AgentConfig after)
    {
        List<string> handlers = [.. before.Get(Settings.EventHandlers).Except(after.Get(Settings.EventHandlers))];
        handlers.ForEach(handler => context.Output.Write($"Removed the handler {GoText.Quote(handler)}.\n"));
        List<string> workers = [.. before.Get(Settings.EventWorkers).Except(after.Get(Settings.EventWorkers))];
        workers.ForEach(worker => context.Output.Write($"Removed the persistent handler {GoText.Quote(worker)}.\n"));
        List<string> tags = [.. before.Get(Settings.Tags).Keys.Except(after.Get(Settings.Tags).Keys)];
        tags.ForEach(tag => context.Output.Write($"Removed the tag {GoText.Quote(tag)}.\n"));
    }

    /// <param name="agent">The agent that runs with the earlier files; null for none.</param>
    private string StartAdvice(RpcClient? agent)
    {
        string start = $"  {_place.StartCommand}\n";
        if (agent is not null)
        {
            string stop = ProcessOf(agent) is > 0 and int process ? $"'kill {process}'" : "SIGTERM";
            return $" The running agent needs a restart for that. Stop it with {stop}, and then run:\n{start}";
        }

        string connect = _place == NodePlace.Home(context)
            ? ""
            : $"For other commands, set:\n  export SERF_RPC_ADDR={ShellWord.Of(_place.RpcAddress)}\n";
        return $" To start the agent, run:\n{start}{connect}";
    }

    /// <param name="written">The result, apart from the state of the agent.</param>
    /// <param name="memberCount">How many members the agent of a service must see alive.</param>
    private void Finish(SetupFiles files, string written, bool isJoin, int memberCount)
    {
        if (_before is not null && flags.Service.NeedsRestart(_place))
        {
            // The agent cannot tell that its unit has changed, so the repetition of an interrupted run must know.
            _ = files.Begin();
            _needsRestart = true;
        }

        flags.Service.End(_place, context);
        AgentOptions options = files.LoadAsAgent(context);
        _openNames.Report(_before, options.Config, WillBeRoot, _isBrief);
        PrepareDashboard(files, options);
        if (IsAddressNews(files) && SetupAddress.WarningOf(options) is { } warning)
        {
            context.Error.Write($"Warning: {warning}\n");
        }

        bool isCurrent;
        using (RpcClient? agent = _before is null ? null : TryConnect(options))
        {
            isCurrent = _before is not null && Apply(files, agent);
            if (!_place.HasUnit)
            {
                files.End();
                ReportWithoutService(options, written, agent, isCurrent);
                return;
            }

            Control("enable");
            if (isCurrent)
            {
                Control("start");
            }
            else
            {
                Restart();
                if (NodePlace.Manager(context).IsInside)
                {
                    files.End();
                    context.Output.Write($"{written} {ServiceManager.RestartsLater}\n".TrimStart());
                    return;
                }
            }
        }

        string result = Await(files, options, written, isJoin, memberCount);
        if (!_isBrief || !isCurrent)
        {
            context.Output.Write(result);
        }
    }

    private void PrepareDashboard(SetupFiles files, AgentOptions options)
    {
        if (!flags.Given.Contains(Settings.HttpAddress) || !HttpToken.IsUsed(options))
        {
            return;
        }

        files.MakeHttpToken();
        if (context.IsTerminal)
        {
            Hint.Write(context, "'serf dashboard' prints an address that signs your browser in");
        }
    }

    private bool IsAddressNews(SetupFiles files)
    {
        if (!_isBrief)
        {
            return true;
        }

        AgentConfig after = files.ReadDirectory();
        Setting[] settings = [Settings.Bind, Settings.Interface, Settings.Advertise];
        return !settings.All(setting => setting.IsSame(_before!, after));
    }

    /// <param name="isCurrent">The agent runs with the files as they are now.</param>
    private void ReportWithoutService(AgentOptions options, string written, RpcClient? agent, bool isCurrent)
    {
        if (!_isBrief)
        {
            context.Output.Write($"{written} Its address is {SetupAddress.Of(options)}.");
            context.Output.Write(isCurrent ? " The agent is running.\n" : StartAdvice(agent));
        }
        else if (!isCurrent)
        {
            context.Output.Write(StartAdvice(agent).TrimStart());
        }

        if (isCurrent)
        {
            WarnIfCutOff(agent!);
        }

        if (!_isBrief)
        {
            Hint.Write(context, ServiceFlags.BootAdvice(_place, context));
        }
    }

    /// <returns>The line that says where the agent runs.</returns>
    private string Await(SetupFiles files, AgentOptions options, string written, bool isJoin, int memberCount)
    {
        for (long end = Environment.TickCount64 + StartMillisecondsMax; Environment.TickCount64 < end;)
        {
            using RpcClient? agent = TryConnect(options);
            if (agent is not null && IsEncrypted(agent) && LiveMembers(agent).Count >= memberCount)
            {
                files.End();
                WarnIfCutOff(agent);
                List<RpcMember> all = LiveMembers(agent);
                string? name = agent.OwnName();
                NodeAddress own = all.Find(one => one.Name.ToString() == name).Address.Canonical();
                return isJoin && all.Count > 1
                    ? $"Joined as {name}, on {own}. The cluster has {all.Count} members.\n"
                    : $"{written} The agent is running on {own}.\n".TrimStart();
            }

            Thread.Sleep(PollMilliseconds);
        }

        throw new SerfException(
            $"{_place.ConfigPath} is written, but the agent has not {(memberCount > 1 ? "joined" : "started")}. "
            + $"See '{NodePlace.Manager(context).Journal}', and then repeat this command");
    }
}
