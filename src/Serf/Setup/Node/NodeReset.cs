using System;
using System.IO;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Jobs.Cli;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Service;
using static Serf.Setup.Service.ServiceFiles;

namespace Serf.Setup.Node;

/// <summary>The steps of <c>serf reset</c>, which undoes <see cref="NodeSetup"/>.</summary>
internal sealed class NodeReset(NodePlace place, CliContext context)
{
    private const int StopMillisecondsMax = 60_000;
    private const int PollMilliseconds = 50;

    private AgentOptions? _options;

    // The files of the machine's service outlast 'serf install -remove'.
    private bool HasUnit => place.IsUserUnit || (place.IsService && ServiceUnit.OfMachine.IsUsable);

    /// <summary>Finds the node that the user means. A service must be stopped also if -dir names its files.</summary>
    /// <param name="directory">From <c>-dir</c>.</param>
    public static NodePlace PlaceOf(string directory, CliContext context)
    {
        NodePlace place = NodePlace.Choose(directory, context);
        if (directory.Length > 0)
        {
            ThrowIfUnitOfOther(place, context);
            return Array.Find(
                [NodePlace.Service, ServiceUnit.Of(context) is { IsUsable: true } unit ? unit.Place : place],
                one => NodePlace.IsSameFile(one.ConfigDirectory, place.ConfigDirectory)) ?? place;
        }

        NodePlace?[] places = [place, NodePlace.Home(context), NodePlace.Service];
        return Array.Find(places, static one => one is not null && Exists(one.ConfigPath))
            ?? (NodePlace.OfCaller(context) is { } other && Exists(other.ConfigPath)
                ? throw new SerfException($"the node is in {other.ConfigDirectory}. Run this command without sudo")
                : place);
    }

    /// <param name="confirm">Is called when the plan is printed, and before anything is changed. It may throw.</param>
    /// <param name="isNamed">The user has named the node's directory, and so does not mean a default store.</param>
    public void Run(Action confirm, bool isNamed)
    {
        if (!IsSetUp())
        {
            if (isNamed || !new DefaultStoreReset(context).TryRun(confirm))
            {
                context.Output.Write($"No node is set up in {place.ConfigDirectory}. Nothing was changed.\n");
            }

            return;
        }

        int directory = SetupFiles.Lock(place);
        try
        {
            Reset(confirm);
        }
        finally
        {
            Descriptors.Close(ref directory);
        }
    }

    // Only a user's own systemd can stop and disable their unit.
    private static void ThrowIfUnitOfOther(NodePlace place, CliContext context)
    {
        ServiceUnit unit = new(Path.GetDirectoryName(place.ConfigDirectory)?.TrimEnd('/') ?? "");
        if (unit.IsUsable && place.IsSetUp && NodePlace.IsSameFile(unit.Place.ConfigDirectory, place.ConfigDirectory)
            && !NodePlace.IsSameFile(ServiceUnit.Of(context).Place.ConfigDirectory, place.ConfigDirectory))
        {
            throw new SerfException("the user unit " + unit.OwnPath + " starts this node. Run this command as that "
                + "user, without sudo. Nothing was changed");
        }
    }

    private bool IsSetUp()
    {
        bool isSetUp = Exists(place.ConfigPath) || Exists(SetupFiles.PendingPathOf(place));
        if (Exists(place.ConfigDirectory)
            && Libc.CheckAccess(place.ConfigDirectory, Libc.AccessDirectory) is not 0 and int error)
        {
            throw new SerfException(
                $"cannot write to {place.ConfigDirectory}: {Errno.Text(error)}. Run this command with sudo");
        }

        return isSetUp;
    }

    private void Reset(Action confirm)
    {
        // A join that has failed leaves only keys, and no agent of its own.
        bool hasNode = Exists(place.ConfigPath);
        _options = hasNode ? TryLoad() : null;
        ResetFiles files = new(place, _options?.Config ?? new AgentConfig());
        string? advice = hasNode ? Announce(files) : null;
        context.Output.Write("This removes:\n" + string.Concat(files.List().ConvertAll(static path => $"  {path}\n")));
        confirm();
        if (hasNode)
        {
            Stop(files);
            LeaveRoot();
        }

        files.Remove();
        if (!place.IsService)
        {
            // It stays if the operator has files in it.
            _ = Libc.RemoveDirectory(place.ConfigDirectory);
        }

        context.Output.Write("This node is reset. 'serf init' or 'serf join' sets it up again.\n");
        if (files.KeptStore is { } store)
        {
            Warn($"the event store {store} is in a place of your choice, and was kept");
        }

        foreach (string path in files.ListSetAside())
        {
            Warn($"{path} is from before this node's setup, and was kept. Delete it if you do not need it");
        }

        if (advice is not null)
        {
            Hint.Write(context, advice);
        }
    }

    /// <returns>Null, or what remains to be done on another member.</returns>
    private string? Announce(ResetFiles files)
    {
        using RpcClient? agent = Connect();
        string name = agent?.OwnName() ?? _options?.Get(Settings.NodeName) ?? "NAME";
        if (context.Environment("SERF_SELF_NAME") == name || (HasUnit && NodePlace.Manager(context).IsInside))
        {
            throw new SerfException("the agent has started this command, and would wait for it. Run it over SSH");
        }

        string stop = HasUnit ? ", and stops and disables its service" : ", and stops its agent";
        if (agent is not null)
        {
            context.Output.Write(VisibleText.Of($"This retires the node {name}{stop}.") + "\n");
            WarnOfJobs(agent, name);
            return MissingHints.OfUnheardLeave(MemberHints.MembersOrNull(agent) ?? []);
        }

        // `serf leave` returns before the agent has closed its store.
        if (!HasUnit)
        {
            StoreDirectory.AwaitEndingAgent(files.Store);
            StoreDirectory.AwaitStoppingAgent(files.Store, line => context.Output.Write(line + "\n"));
        }

        if (!HasUnit && files.IsInUse)
        {
            throw InUse(files);
        }

        if (Exists(files.Store))
        {
            Warn("the agent is not running, so its jobs cannot be counted. Any that only this node has will be lost");
        }

        return _options is not null && new RetirementFile(_options.Config).Refusal is not null ? null : VisibleText.Of(
            "the agent was not running, so other members, if any, still expect this node. On one of them, run: "
            + $"serf force-leave -prune {ShellWord.Of(name)}");
    }

    private void WarnOfJobs(RpcClient agent, string name)
    {
        bool isAlone = LocalAgent.LiveMembers(agent).Count <= 1;
        QueueList list = agent.Queues();
        foreach (QueueSummary queue in list.Summaries)
        {
            int count = queue.WaitingCount + queue.DelayedCount + queue.FailedCount;
            if (queue.IsQueue && count > 0
                && (isAlone || queue.Workers.TrueForAll(worker => worker.Node.ToString() == name)))
            {
                string states = queue.DelayedCount > 0 ? "waiting, delayed or failed" : "waiting or failed";
                Warn($"the queue {queue.Name} has {QueueText.Count(count)} {states}. " + (isAlone
                    ? "No other member is up, so any that only this node has will be lost"
                    : "No other member works on it"));
            }
        }

        if (!list.HasSuccessor && list.Unhandled.Count > 0)
        {
            Warn($"{QueueText.Unhandled(list.Unhandled)}. No member is up to take them over, so any that only this "
                + "node has will be lost");
        }
    }

    // A service without its files would start unencrypted, so it is disabled first, and stopped before they go.
    private void Stop(ResetFiles files)
    {
        Control("disable");
        int process = -1;
        try
        {
            using (RpcClient? agent = Connect())
            {
                process = agent is not null && LocalAgent.ProcessOf(agent) is > 0 and int id ? Libc.PidfdOpen(id) : -1;
                agent?.Leave(Responds);
            }

            Control("stop");
            for (long end = Environment.TickCount64 + StopMillisecondsMax; IsRunning(process) || files.IsInUse;)
            {
                Thread.Sleep(Environment.TickCount64 < end ? PollMilliseconds : throw InUse(files));
            }
        }
        finally
        {
            Descriptors.Close(ref process);
        }
    }

    private void LeaveRoot()
    {
        if (place.IsService && HasUnit && RootMode.IsOn)
        {
            using ServiceInstaller installer = new(context);
            installer.LeaveRoot();
            context.Output.Write("Turned -root off.\n");
        }
    }

    private static unsafe bool IsRunning(int process)
    {
        PollEntry entry = new() { Descriptor = process, Events = Libc.PollIn };
        return process >= 0 && Libc.Poll(&entry, 1, 0) != 1;
    }

    private static SerfException InUse(ResetFiles files) =>
        new($"an agent still uses {files.Store}. Stop it, and repeat this command. No file was removed");

    private bool Responds()
    {
        using RpcClient? agent = Connect();
        return agent is not null;
    }

    // Any agent may listen on a port that the operator has configured.
    private RpcClient? Connect()
    {
        RpcClient? agent = LocalAgent.TryConnect(place.RpcAddress, _options?.Get(Settings.RpcAuth) ?? "");
        if (agent is not null || _options is null || LocalAgent.TryConnect(_options) is not { } other)
        {
            return agent;
        }

        if (other.OwnName() == _options.Get(Settings.NodeName) && LocalAgent.IsEncrypted(other))
        {
            return other;
        }

        other.Dispose();
        return null;
    }

    // A broken configuration is one reason to start over.
    private AgentOptions? TryLoad()
    {
        try
        {
            return place.IsService
                ? ServiceConfig.Load(context)
                : AgentOptions.Load(new AgentArguments(new(), [place.ConfigDirectory]), SetupFiles.Machine);
        }
        catch (SerfException exception)
        {
            Warn(exception.Message);
            return null;
        }
    }

    private void Control(string verb)
    {
        if (HasUnit && NodePlace.Control(verb, context) is { } error)
        {
            throw new SerfException($"{error}. No file was removed");
        }
    }

    private void Warn(string text) => context.Error.Write($"Warning: {VisibleText.Of(text)}\n");
}
