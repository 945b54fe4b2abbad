using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Files;

/// <summary>The promises about the files of events.</summary>
internal sealed class FileChecker(SimCluster cluster) : AgentObserver
{
    public const string FetchedSets = "sets of files that a node needed";

    /// <summary>No member has had a sound copy within reach. It is counted once for each set of files.</summary>
    public static readonly Excuse FilesWithoutSource = new(
        nameof(FilesWithoutSource), "docs/troubleshooting.md",
        "The nodes with the files are down, have dropped them, or cannot be reached", FetchedSets, 0.2);

    /// <summary>The disk of a default store was full from the event's arrival until the end of the agent.</summary>
    public static readonly Excuse UnrunWithoutDisk = new(
        nameof(UnrunWithoutDisk), "docs/protocol/event-store.md",
        "It counts the positions in memory that a handler had not finished as `missed_events`", FetchedSets, 0.02);

    // Members know each other again this long after a start or a partition.
    private static readonly TimeSpan _settling = TimeSpan.FromSeconds(20);

    // The events that each handler has received and not finished, and since when.
    private readonly SortedDictionary<(int Slot, int Send, string Handler), Instant> _owed = [];

    // Those of them that have come while the store kept its changes in memory.
    private readonly HashSet<(int Slot, int Send, string Handler)> _unsaved = [];

    // A handler that is behind reads the store, and may finish an event that its node still holds back.
    private readonly HashSet<(SimAgent Agent, EventId Id, string Handler)> _finished = [];
    private readonly HashSet<SentFiles> _needed = [];
    private readonly HashSet<SentFiles> _withoutSource = [];
    private readonly List<Claim> _claims = [];
    private readonly KeptFetches _kept = new(cluster);

    public List<FileSend> Sends { get; } = [];

    /// <returns>Null for an event of another workload.</returns>
    public FileSend? SendOf(UserEvent userEvent) => userEvent.Name.ToString() is FileSend.Deploy or FileSend.Job
        ? Sends[BitConverter.ToInt32(userEvent.Payload)]
        : null;

    /// <returns>Null, or an event that a handler of the machine has received and not finished.</returns>
    public FileSend? OwedBy(Machine machine) =>
        _owed.Keys.Where(run => run.Slot == machine.Slot).Select(run => Sends[run.Send]).FirstOrDefault();

    // Events that the store may have lost are owed when they come again.
    public override void OnAgentEnding(SimAgent agent, bool isPowerLost)
    {
        List<(int Slot, int Send, string Handler)> owed = [.. _owed.Keys.Where(run => run.Slot == agent.Machine.Slot)];
        foreach ((int, int, string) run in owed)
        {
            if (isPowerLost && agent.MayNotHaveSynced(_owed[run]))
            {
                _owed.Remove(run);
            }
            else if (_unsaved.Contains(run) && agent.Store?.Events.DiskError is not null)
            {
                _owed.Remove(run);
                cluster.World.Report.Excuses.UseFor(UnrunWithoutDisk, agent);
            }
        }

        _unsaved.RemoveWhere(run => run.Slot == agent.Machine.Slot);
    }

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        Machine machine = agent.Machine;
        if (!isMerging && SendOf(userEvent) is { } send && send.MayRunOn(machine))
        {
            List<string> handlers = machine.HandlersOf(send.Name);
            foreach (string handler in handlers.Where(one => !_finished.Contains((agent, userEvent.Id, one))))
            {
                (int, int, string) run = (machine.Slot, send.Number, handler);
                if (_owed.TryAdd(run, agent.Now) && agent.Store?.Events.DiskError is not null)
                {
                    _unsaved.Add(run);
                }
            }
        }
    }

    public override void OnFilesClaimed(SimAgent agent, FileClaim claim, string handler)
    {
        FileSend? send = SendOf(claim.Event);
        _claims.Add(new(agent.Machine, send, handler, claim, agent.Now));
        if (send is not null && _needed.Add(send.Files))
        {
            cluster.World.Report.Excuses.Count(FetchedSets);
        }

        agent.Host.Require(
            send?.MayRunOn(agent.Machine) == false ? $"it claims the files of {send}, which must not run here" : null);
    }

    public override void OnFileWrite(SimAgent agent, ByteString id)
    {
        Machine machine = agent.Machine;
        bool isWanted = machine.Files.Uploaded.Contains(id)
            || _claims.Exists(claim => claim.Machine == machine && claim.Request.Event.Files!.Id == id)
            || Sends.Exists(send => send.Name == FileSend.Job && send.Files.Id == id && send.MayRunOn(machine))
            || _kept.MayFetch(agent, id);
        agent.Host.Require(isWanted ? null : "it fetches files for which no handler waits");
        agent.Host.Require(
            machine.Files.Size > machine.FileStoreSize + 4096 ? $"it stores {machine.Files.Size} bytes" : null);
    }

    public override void OnRunStarted(SimRun run)
    {
        if (SendOf(run.Event) is { } send)
        {
            run.Agent.Host.Require(
                send.IsFetchOnly || !send.MayRunOn(run.Machine) ? $"a handler runs for {send}" : null);
            run.Agent.Host.Require(ComplaintAbout(run, send.Files));
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        if (SendOf((UserEvent)invocation.Event) is not { } send)
        {
            return;
        }

        Machine machine = agent.Machine;
        if (isOver)
        {
            _owed.Remove((machine.Slot, send.Number, handler));
            _finished.Add((agent, ((UserEvent)invocation.Event).Id, handler));
        }

        if (IsWithoutSource(outcome) && _withoutSource.Add(send.Files))
        {
            cluster.World.Report.Excuses.Use(FilesWithoutSource);
        }

        List<Claim> claims =
            _claims.FindAll(one => one.Machine == machine && one.Send == send && one.Handler == handler);
        Instant begunAt = claims.Count > 0 ? claims[^1].At : agent.Now;
        (string sight, bool isRight) = outcome.Failure switch
        {
            null when send.IsFetchOnly =>
                ("prefetch", machine.Files.HasWhole(send.Files) || machine.Files.IsAlteredByHandler),
            null => ($"{send.Name} succeeded", true),
            SimRun.ExitFailure => ("handler failed", true),
            AgentProcesses.StartFailure => ("handler not started", true),
            _ when outcome.IsInterrupted => ("run interrupted", true),
            _ when outcome.Kind.IsRefusal => ("signature refused", send.IsForged),
            _ when outcome.Kind == FailureKind.Replaced => ("deploy skipped", IsReplaced(machine, send)),
            _ when IsWithoutSource(outcome) =>
                ("files lost", !cluster.Agents.Any(other => other != agent && Keeps(other, send, begunAt))),
            string text when text.EndsWith("file_store_size", StringComparison.Ordinal) =>
                ("store full", IsCrowded(machine, send)),
            _ => ("disk full", begunAt <= machine.DiskFullUntil),
        };
        cluster.See(sight);
        cluster.See("signed job beside a wrong clock", invocation is { Lease: not null, Event.Admission: not null }
            && outcome.IsSuccess && cluster.Agents.Any(static other => other.Machine.ClockError != 0));
        cluster.See("silent source named",
            outcome.Failure?.EndsWith("does not answer over TCP", StringComparison.Ordinal) == true);
        agent.Host.Require(isRight ? null : $"{send} ends with '{outcome.Failure}'");
        int fetchCount = claims.Count(static claim => !claim.Request.IsWaiting);
        agent.Host.Require(send is { Name: FileSend.Deploy, IsForged: false } && invocation.Attempt > fetchCount
            ? $"{send} has attempt {invocation.Attempt} after {fetchCount} fetches that ended"
            : null);
    }

    /// <summary>A fetch has given up, because no member has sent anything.</summary>
    public static bool IsWithoutSource(in RunOutcome outcome) =>
        outcome.Failure?.StartsWith("no live node has", StringComparison.Ordinal) == true;

    /// <returns>Null if a process that starts has exactly the files that were sent, on its disk.</returns>
    public static string? ComplaintAbout(SimRun run, SentFiles files)
    {
        if (run.Invocation.FilePath?.Split('/')[^1] != files.Contents[0].Name)
        {
            return $"the run for {run.Event.Id} gets the path '{run.Invocation.FilePath}'";
        }

        return run.Machine.Files.HasWhole(files, mustBeSynced: true)
            ? null
            : $"the run for {run.Event.Id} starts without the synced files {files.Manifest}";
    }

    private bool IsReplaced(Machine machine, FileSend send) => send.Coalesces && Sends.Exists(other =>
        other != send && other is { Coalesces: true, IsFetchOnly: false } && other.Name == send.Name
        && other.MayRunOn(machine) && other.Nodes.SequenceEqual(send.Nodes));

    // The member has had all files, and has been within reach, since before the fetch. An agent verifies its
    // files once, so it gives up those that its disk has once read wrongly.
    private bool Keeps(SimAgent member, FileSend send, Instant since) =>
        !member.Host.IsLeaving
        && member.Machine.Files is { Garbles: false, IsAlteredByHandler: false } disk && disk.HasWhole(send.Files)
        && disk.GarbledUntil < Instant.Min(member.StartedAt, since)
        && disk.SealedAt.GetValueOrDefault(send.Files.Id, Instant.Never) <= since
        && Instant.Max(member.StartedAt, cluster.CutUntil) + _settling <= cluster.World.Now;

    // Uploads, jobs and the events of other handlers keep their files.
    private bool IsCrowded(Machine machine, FileSend send) => machine.FileStoreSize < Sends
        .Where(other => other == send || machine.Files.Uploaded.Contains(other.Files.Id)
            || (machine.Files.Has(other.Files.Id)
                && (other.Name == FileSend.Job
                    || _owed.Keys.Any(run => run.Slot == machine.Slot && run.Send == other.Number))))
        .Select(static other => other.Files).Distinct().Sum(static files => files.Manifest.Size + 16384);

    /// <param name="Send">Null for the claim of a command.</param>
    private sealed record Claim(Machine Machine, FileSend? Send, string Handler, FileClaim Request, Instant At);
}
