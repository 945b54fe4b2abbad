using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// Judges each process, success and tag of a kept name (<c>docs/protocol/kept.md#runs</c>), by the simulator's own
/// record of the runs.
/// </summary>
internal sealed class KeptRunChecker(SimCluster cluster, KeptSubject subject) : AgentObserver
{
    private static readonly TimeSpan _retryDelayMin = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan _retryDelayMax = TimeSpan.FromMinutes(10);

    // The threads of an agent know of each other's work after this time.
    private static readonly TimeSpan _threadDelayMax = TimeSpan.FromSeconds(1);

    // For each agent: the serial that all other agents have had on their disks since its start.
    private readonly Dictionary<SimAgent, ulong> _floors = [];

    // The agents that had a table at their start, and so began by comparing it.
    private readonly HashSet<SimAgent> _comparing = [];

    // The highest serial that each machine has begun, or has skipped as unchanged.
    private readonly Dictionary<Machine, ulong> _reached = [];
    private readonly Dictionary<SimAgent, string> _tags = [];

    // The last event of a rollout that has succeeded on each machine, and the agent that has reported that.
    private readonly Dictionary<Machine, (EventId Id, SimAgent Agent)> _lastSuccesses = [];
    private readonly HashSet<Machine> _late = [];

    // The machines that have failed at the name, or have refused it, perhaps without a process.
    private readonly HashSet<Machine> _givenUp = [];

    // For each machine: its latest catch-ups in a row with one release, each under another agent.
    private readonly Dictionary<Machine, List<SimRun>> _restartedRuns = [];

    /// <summary>The latest rollout of which an agent has seen a batch, even one that its nodes have refused; else 0.</summary>
    public ulong BegunSerial { get; private set; }

    public static bool IsCatchUp(SimRun run) => run.Event.Keep is { Step: KeepStep.Record };

    /// <summary>An event with the kept name, but without the mark.</summary>
    public static bool IsPlain(SimRun run) => run.Event.Keep is null;

    /// <summary>
    /// A handler's progress has only the content, whose hash stands for a label that is lost with its agent. That of a
    /// rollout is lost only if the disk had no room for the record of the run.
    /// </summary>
    public bool IsLabelOf(SimRun run, string tag)
    {
        bool mayBeLost = IsPlain(run) || (!subject.IsDeploy && run.Agent.Host.IsStopped && run.Machine.DiskFullUntil > run.Agent.StartedAt);
        string label = IsPlain(run) ? new ByteString(run.Event.Payload!).ToString() : ReleaseOf(run).Label;
        return tag == label || (mayBeLost && tag == $"#{ContentHash.OfVersion(run.Event):x12}");
    }

    /// <returns>The machine's last run of this installer for a rollout; null for none.</returns>
    private SimRun? LastKeptRunOf(SimRun run) =>
        subject.RunsOf(run.Machine, subject.InstallerOf(run.Handler)).FindLast(static one => !IsPlain(one));

    public KeptRelease ReleaseOf(SimRun run) => subject.Find(run.Event.Keep!.Serial)!;

    /// <summary>The run has succeeded for good, and the node has returned and passed its check.</summary>
    public static bool HasInstalled(SimRun run)
    {
        // The restart that a rollout expects may cut off the run, and with it the sync.
        if (run.Event.Health is { AwaitsReturn: true })
        {
            return RolloutChecker.IsInService(run, run.Event.Health);
        }

        return run.IsSynced && RolloutChecker.IsInService(run, run.Event.Health);
    }

    /// <returns>The latest rollout that has reached the machine; null for none.</returns>
    public KeptRelease? LastBatchOn(Machine machine) => subject.Find(_reached.GetValueOrDefault(machine));

    /// <summary>The check of its last batch has timed out while its agent was down, perhaps before the first try.</summary>
    public bool HasMissedCheck(Machine machine) => subject.IsDeploy && _late.Contains(machine);

    public override void OnEvent(SimAgent agent, UserEvent userEvent, bool isMerging)
    {
        if (userEvent is { Keep: { Step: KeepStep.Batch } mark, Files: not { IsFetchOnly: true } }
            && userEvent.Name == subject.Name && subject.Find(mark.Serial) is not null)
        {
            BegunSerial = Math.Max(BegunSerial, mark.Serial);
        }
    }

    public override void OnRunRecorded(SimAgent agent, HistoryEntry run)
    {
        if (_lastSuccesses.TryGetValue(agent.Machine, out (EventId Id, SimAgent Agent) last) && last.Id == run.Id
            && last.Agent != agent && run.Detail.StartsWith(HealthWait.NotBack, StringComparison.Ordinal))
        {
            _late.Add(agent.Machine);
        }
    }

    public override void OnAgentStarted(SimAgent agent)
    {
        List<SimAgent> others = [.. cluster.Agents.Where(one => one != agent)];
        others.ForEach(other => _floors[other] = Math.Min(_floors[other], subject.SerialOn(agent.Machine)));
        _floors[agent] = others.Count == 0 ? 0 : others.Min(other => subject.SerialOn(other.Machine));
        if (KeptSubject.HasTable(agent.Machine))
        {
            _comparing.Add(agent);
        }
    }

    public override void OnRunStarted(SimRun run)
    {
        if (run.Event.Name != subject.Name)
        {
            return;
        }

        if (IsPlain(run))
        {
            run.Agent.Host.Require(ExaminePlain(run));
            return;
        }

        run.Agent.Host.Require(ExamineOrigin(run));
        _late.Remove(run.Machine);
        if (!run.Invocation.IsCheck)
        {
            KeptRelease release = ReleaseOf(run);
            cluster.See(subject.IsDeploy ? "deploy: node caught up" : "kept: node caught up", IsCatchUp(run));
            string? complaint = ExamineStart(run, release) ?? ExamineFiles(run, release) ?? ExamineSequel(run, release)
                ?? ExamineRestarts(run, release);
            run.Agent.Host.Require(complaint is null ? null : $"it runs {release}, {complaint}");
            Reach(run.Machine, run.Event);
        }
    }

    public override void OnOutcome(
        SimAgent agent, HandlerInvocation invocation, string handler, RunOutcome outcome, bool isOver)
    {
        cluster.See("kept: plain event skipped", invocation.Event is UserEvent { Keep: null } plain
            && plain.Name == subject.Name && outcome.IsReplaced);
        if (invocation.Event is not UserEvent { Keep: not null, Files: not { IsFetchOnly: true } } step
            || step.Name != subject.Name)
        {
            return;
        }

        // An agent can end between the record of a run and its process.
        if (outcome.IsUnchanged || outcome.Failure is AgentProcesses.StartFailure or FailureText.Interrupted)
        {
            Reach(agent.Machine, step);
        }

        // A try without a process comes between two runs.
        if (!outcome.IsRecheck && !agent.Machine.Runs.Exists(one => one.Event.Id == step.Id))
        {
            _restartedRuns.Remove(agent.Machine);
        }

        if (outcome.IsSuccess)
        {
            _lastSuccesses[agent.Machine] = (step.Id, agent);
            _late.Remove(agent.Machine);
        }

        // That is no verdict: the check follows.
        cluster.See("deploy: check tried again", outcome.IsRecheck);
        if (!outcome.IsSuccess || outcome.IsRecheck)
        {
            return;
        }

        SimRun? last = subject.RunsOf(agent.Machine, subject.InstallerOf(handler)).LastOrDefault();
        bool hasIt = last is not null && SimVersion.Of(last.Event) == SimVersion.Of(step)
            && (last.IsSynced || (subject.IsDeploy && HasInstalled(last)));
        agent.Host.Require(hasIt ? null : $"it reports a success for {step.Id}, and its disk may have another version");
        if (outcome.IsUnchanged)
        {
            cluster.See(subject.IsDeploy ? "deploy: node skipped" : "kept: handler skipped");
            bool isForced = step is { Keep.Step: KeepStep.Batch, Details.IsForced: true };
            agent.Host.Require(isForced ? $"it skips {step.Id} in spite of -force" : null);
        }
    }

    public override void OnKeptTags(SimAgent agent)
    {
        string names = $"{agent.KeptTags["kept-failed"u8]},{agent.KeptTags["kept-refused"u8]}";
        if (names.Split(',').Contains(subject.Name.ToString()))
        {
            _givenUp.Add(agent.Machine);
        }

        string tag = subject.TagOf(agent);
        if (tag.Length > 0 && tag != _tags.GetValueOrDefault(agent))
        {
            bool isTrue = subject.InstallersOn(agent.Machine).TrueForAll(installer =>
                LastRunsOf(agent, installer).Any(run => IsLabelOf(run, tag) && MayShow(run)));
            agent.Host.Require(isTrue ? null : $"it shows {subject} {tag} without a success, its sync and its check");
        }

        _tags[agent] = tag;
    }

    /// <returns>The agent that has seen the run and its check succeed; null for none.</returns>
    private static SimAgent? WitnessOf(SimRun last, Instant until)
    {
        if (!HasInstalled(last))
        {
            return null;
        }

        if (last.Event.Health is not { Check.Length: > 0 } health)
        {
            return last.Agent;
        }

        SimRun check = RolloutChecker.PassedCheckOf(last, health)!;
        return check.SeenAt <= until ? check.Agent : null;
    }

    private void Reach(Machine machine, UserEvent step) =>
        _reached[machine] = Math.Max(_reached.GetValueOrDefault(machine), step.Keep!.Serial);

    // A handler has no check.
    private bool MayShow(SimRun run) => subject.IsDeploy ? HasInstalled(run) : run.IsSynced;

    // The last run, and those whose successors have only just begun.
    private IEnumerable<SimRun> LastRunsOf(SimAgent agent, string installer)
    {
        List<SimRun> runs = subject.RunsOf(agent.Machine, installer);
        return runs.Where((_, index) => index == runs.Count - 1 || IsRecent(runs[index + 1]));

        bool IsRecent(SimRun run) => run.Agent == agent
            && (run.StartedAt + _threadDelayMax > agent.Now || agent.WasFrozenSince(run.StartedAt));
    }

    // The node has caught up with the record, or all members had it. A later record has a Lamport time of its own.
    private string? ExaminePlain(SimRun run)
    {
        cluster.See("kept: plain event ran");

        // A user has just sent it through this node, which may not have met a member yet.
        ulong serial = run.Event.IsOwn ? 0 : _floors[run.Agent];
        if (LastKeptRunOf(run) is { } last && IsCatchUp(last))
        {
            serial = Math.Max(serial, ReleaseOf(last).Serial);
        }

        if (subject.DeletionOn(run.Agent) > serial)
        {
            return null;
        }

        return KeptRelease.Selects(run.Machine.Tags) && subject.Find(serial) is { } known
            && subject.SerialOn(run.Machine) <= serial && run.Event.LamportTime < known.LamportTime
                ? $"it goes back from {known} to the plain event {run.Event.Id}"
                : null;
    }

    // Only users have the listed key, and only what they roll out is a release.
    private string? ExamineOrigin(SimRun run)
    {
        if (run.IsCommand != subject.IsDeploy || (subject.IsDeploy && run.Script is not CommandRun))
        {
            return $"the handler '{run.Handler}' receives the deploy {run.Event.Id}";
        }

        if (subject.Find(run.Event.Keep!.Serial) is not { } release || !release.Rollout.IsVersionOf(run))
        {
            return $"it starts {run.Event.Id}, which no listed signer has signed for this cluster";
        }

        if (run.Invocation.IsCheck && run.Handler != release.Details.Health?.Check)
        {
            return $"it checks {release} with '{run.Handler}'";
        }

        bool isForeign = subject.IsDeploy && IsCatchUp(run) && !run.Invocation.IsCheck && !run.Event.IsOwn;
        return isForeign ? $"it runs {release} at the request of another member" : null;
    }

    private string? ExamineStart(SimRun run, KeptRelease release)
    {
        if (IsCatchUp(run) && !release.HasSucceeded)
        {
            return "whose rollout has not succeeded";
        }

        if (release.Serial < FloorOf(run))
        {
            return "although all members had a later one";
        }

        if (!KeptRelease.Selects(run.Machine.Tags))
        {
            return "and is not selected";
        }

        if (!subject.IsDeploy)
        {
            return null;
        }

        return ExamineTurn(run) ?? (IsCatchUp(run) ? ExamineOrder(run) : null);
    }

    // The serial that all members have had, as far as the node must know it before this run.
    private ulong FloorOf(SimRun run)
    {
        // A user has just sent the batch through this node. Across a partition, only the clocks order it. A handler
        // still waits for the comparison that follows a start, but a command starts now or never.
        if (run.Event.IsOwn && !IsCatchUp(run) && (subject.IsDeploy || !_comparing.Contains(run.Agent)))
        {
            return Math.Min(_floors[run.Agent], subject.SerialOn(run.Machine));
        }

        // A node goes on with what it knows if it reaches no member for a minute, but no fault here lasts that long.
        return _floors[run.Agent];
    }

    // All members have had the earlier name since this agent's start, and the node has neither tried nor refused it.
    private string? ExamineOrder(SimRun run)
    {
        foreach (KeptRunChecker other in cluster.Observers.OfType<KeptRunChecker>().Where(one => one != this))
        {
            if (other.AwaitedOn(run) is { } awaited && awaited.Details.FirstSerial < ReleaseOf(run).Details.FirstSerial)
            {
                return $"before it has tried {awaited}";
            }
        }

        return null;
    }

    // A floor that is no release is a deletion, or 0. The node may then have fetched a table without this name.
    private KeptRelease? AwaitedOn(SimRun run)
    {
        if (!subject.IsDeploy || subject.Find(_floors[run.Agent]) is null || subject.DeletionOn(run.Agent) > _floors[run.Agent])
        {
            return null;
        }

        cluster.See("deploy: order of names judged");
        bool isTried = run.Machine.Runs.Exists(one => one.Event.Name == subject.Name) || _givenUp.Contains(run.Machine);
        return isTried ? null : subject.Find(subject.SerialOn(run.Machine));
    }

    // A check does not hold the node, and a command does so even if its name is deleted.
    private string? ExamineTurn(SimRun run)
    {
        SimRun? other = run.Machine.Runs.FindLast(static one => one is { Event.IsDeploy: true, Invocation.IsCheck: false });
        cluster.See("deploy: second name caught up", IsCatchUp(run) && other is not null && IsCatchUp(other)
            && other.Event.Name != subject.Name);
        return other is { IsAlive: true } ? $"beside the command of {other.Event.Name}" : null;
    }

    private bool HasForgotten(SimAgent agent, SimRun run) =>
        run.Event.Name == subject.Name && subject.DeletionOn(agent) > run.Event.Keep!.Serial;

    private static string? ExamineFiles(SimRun run, KeptRelease release)
    {
        if (release.Files is null)
        {
            return null;
        }

        bool isCopy = run.Invocation.FilePath?.StartsWith(SimFileHost.Directory, StringComparison.Ordinal) == false;
        return isCopy ? FileChecker.ComplaintAbout(run, release.Files) : "and may damage the kept files";
    }

    private string? ExamineSequel(SimRun run, KeptRelease release)
    {
        if (LastKeptRunOf(run) is not { } last)
        {
            return null;
        }

        KeptRelease before = ReleaseOf(last);
        bool retriesKept = subject.IsDeploy && IsCatchUp(run) && before.Version == release.Version;
        if (LastTriedSince(last).Serial > release.Serial && !retriesKept)
        {
            return $"and so goes back from {before}";
        }

        // A node forgets which version it has run before a deletion.
        if (before != release && HasForgotten(run.Agent, last))
        {
            cluster.See("kept: ran after a deletion");
            return null;
        }

        // A plain event has changed what the handler has.
        if (IsPlain(subject.RunsOf(run.Machine, subject.InstallerOf(run.Handler))[^1]))
        {
            return null;
        }

        if (before.Version == release.Version && HasVersion(last, run))
        {
            bool isForced = release.Details.IsForced && !IsCatchUp(run);
            cluster.See("kept: version forced", isForced);
            return isForced ? null : "and has that version";
        }

        if (before.Serial < release.Serial || !IsCatchUp(run))
        {
            return null;
        }

        cluster.See($"{(subject.IsDeploy ? "deploy" : "kept")}: {(IsCatchUp(last) ? "catch-up" : "failed batch")} repeated");

        // Anybody can make a handler try again, by sending the record.
        bool isEarly = subject.IsDeploy && last.Agent == run.Agent && run.StartedAt < last.StartedAt + _retryDelayMin;
        return isEarly ? "without a pause after its failure" : null;
    }

    // After a failed check, the retry of the kept version is only its check.
    private KeptRelease LastTriedSince(SimRun last)
    {
        SimRun latest = last.Machine.Runs.FindLast(one => one.Event.Name == subject.Name && !IsPlain(one))!;
        bool retriesKept = IsCatchUp(latest) && ReleaseOf(latest).Version == ReleaseOf(last).Version;
        return ReleaseOf(retriesKept ? latest : last);
    }

    // A restart hurries one try. After that a node pauses ever longer, also if each try restarts it.
    private string? ExamineRestarts(SimRun run, KeptRelease release)
    {
        List<SimRun> runs = _restartedRuns.GetValueOrDefault(run.Machine) ?? [];
        if (runs is [.., { } last] && (last.Agent == run.Agent || ReleaseOf(last) != release || !IsCatchUp(run)))
        {
            runs.Clear();
        }

        int count = runs.Count;
        if (subject.IsDeploy && IsCatchUp(run))
        {
            _restartedRuns[run.Machine] = [.. runs, run];
        }

        cluster.See("deploy: catch-up paused after restarts", count > 1);
        if (count <= 1)
        {
            return null;
        }

        TimeSpan pause = new Backoff(_retryDelayMin, _retryDelayMax).DelayAfter(count - 2);
        return run.StartedAt < run.Agent.StartedAt + pause ? $"without a pause after {count} restarts" : null;
    }

    private bool HasVersion(SimRun last, SimRun run)
    {
        if (subject.IsDeploy)
        {
            // The check after a pause takes the version away if it fails.
            bool hasCrashed = last.Event.Rollout != default && run.Machine.Runs.Exists(one => one.Event.Id != last.Event.Id
                && one.Event.Rollout == last.Event.Rollout && one is { Invocation.IsCheck: true, HasSucceeded: false });
            return !hasCrashed && WitnessOf(last, run.StartedAt + -_threadDelayMax) == run.Agent;
        }

        // Such a run has not succeeded while its agent goes on, so a batch that expects the return too must repeat it.
        bool lacksReturn = last.Event.Health is { AwaitsReturn: true } && run.Event.Health is { AwaitsReturn: true };
        return last.HasSucceeded && last.Agent == run.Agent && !lacksReturn;
    }
}
