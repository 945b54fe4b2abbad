using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts;

/// <summary>A rollout's claim to a turn, and what it knows of the others (<c>docs/protocol/turns.md</c>).</summary>
/// <param name="number">The rollout's random number.</param>
internal sealed class ClientTurn(
    RolloutOptions options, MemberSelection selection, FleetSurvey survey, ulong number, Func<Instant> clock,
    IProgressReporter reporter)
{
    // A claim should fit into a packet. A longer target stands for all nodes, so others only wait more often.
    private const int TargetSizeMax = 400;

    // As long as a node may take for a reboot by default.
    private static readonly TimeSpan _agentTimeMax = TimeSpan.FromMinutes(10);

    private readonly TurnSurvey _turns = new();
    private TurnClaim _own = NewClaim(options, selection.Target, number);
    private List<TurnClaim> _others = [];
    private string _awaited = "";
    private Instant _agentSeenAt;
    private string? _readError;

    /// <summary>The servers that are out of service for something else, or about to be.</summary>
    public List<TurnClaim> Busy => _others.FindAll(other => TurnRules.TakesPlace(_own, other, Waits));

    /// <summary>Null, or a rollout that must end before the next batch.</summary>
    public TurnClaim? AheadOfBatch => Waits ? TurnRules.AheadOfBatch(_own, _others).FirstOrDefault() : null;

    /// <summary>Null, or the <c>-before</c> of an earlier deploy of this name that still runs, on any node.</summary>
    public TurnClaim? EarlierBefore => Waits ? _turns.Claims.Find(one => one.IsBefore && one.Name == _own.Name) : null;

    /// <summary>Null, or a rollout of this name that takes over.</summary>
    public TurnClaim? Newer => _others.Find(other => TurnRules.IsDisplacedBy(other, _own));

    /// <summary>Another client has chosen the same serial, so neither takes over.</summary>
    public bool SharesSerial { get; private set; }

    /// <summary>The deploy waits for its turn, and the rollout before it may restart its agent.</summary>
    public bool IsQueued { get; private set; }

    private bool Waits => options is { Target.IsDeploy: true, IsRollback: false, Overlaps: false };

    // Each round asks all members.
    private TimeSpan PollDelay => TimeSpan.FromMilliseconds(500 + survey.Members.Count);

    /// <summary>Ends when the rollout may start.</summary>
    /// <exception cref="RolloutRefusedException">A newer rollout of the name has come meanwhile.</exception>
    public IEnumerable<RolloutStep> Take()
    {
        yield return new NestedSteps(Claim());
        yield return new NestedSteps(Read());
        if (_others.Find(other => TurnRules.IsDisplacedBy(_own, other)) is { } older)
        {
            reporter.Progress($"Warning: this takes over from {older.Title}");
        }

        if (!Waits || options.IsDryRun)
        {
            yield break;
        }

        ulong last = _turns.Claims.Select(static one => one.Order.Time)
            .Where(static place => place < TurnClaim.LastPlace).DefaultIfEmpty().Max();
        _own = _own with { Order = new(last + 1, number) };
        for (string? ahead = Ahead(); ahead is not null || _own.Stage == TurnStage.Waiting; ahead = Ahead())
        {
            IsQueued = true;
            _own = _own with { Stage = ahead is null ? TurnStage.Active : TurnStage.Waiting, WaitsFor = ahead ?? "" };
            yield return new NestedSteps(Claim());
            if (ahead is not null)
            {
                yield return WaitFor(ahead);
            }

            yield return new NestedSteps(survey.Renew());
            yield return new NestedSteps(Claim());
            yield return new NestedSteps(Read());
        }

        IsQueued = false;
    }

    /// <summary>Tells the agent the claim, as after a change, or after the agent's restart.</summary>
    public IEnumerable<RolloutStep> Claim()
    {
        bool isWanted = (options.Keeps || options.IsCommand) && !options.IsDryRun;

        if (isWanted && survey.Error is null && survey.Find(options.EntryNode) is not null)
        {
            yield return new ClaimStep(_own);
        }
    }

    public IEnumerable<RolloutStep> Read()
    {
        if (!options.Keeps)
        {
            yield break;
        }

        ReadStep probe = new(RecordProbe.Turns, ReadPurpose.Internal, waits: false, (node, report) =>
        {
            _turns.Take(node, report.Results);
            return false;
        });
        yield return probe;

        _readError = probe.AgentError;
        _turns.EndRound(clock());
        SharesSerial |= _turns.Claims.Exists(claim => IsOwn(claim) && claim.Order.Hash != number);
        List<RpcMember> selected = survey.Members.FindAll(selection.Matches);
        List<RpcMember> pool = survey.Members.FindAll(member => selection.Target.Suits(member.Tags));
        _others = _turns.Claims.FindAll(claim => !IsOwn(claim) && Counts(claim, selected, pool));
    }

    /// <summary>Says for what the rollout waits, unless it has said so before.</summary>
    /// <returns>The pause before the next look.</returns>
    public SleepStep WaitFor(string subject)
    {
        if (subject != _awaited)
        {
            _awaited = subject;
            reporter.Waiting(Waits ? $"Waiting for {subject}. -overlap skips this wait" : $"Waiting for {subject}");
        }

        _own = _own with { WaitsFor = subject };
        return new SleepStep(PollDelay);
    }

    public IEnumerable<RolloutStep> EndWait()
    {
        if (_own.WaitsFor.Length > 0)
        {
            _own = _own with { WaitsFor = "" };
            yield return new NestedSteps(Claim());
        }
    }

    /// <returns>The deploy whose command runs on the node; null for none.</returns>
    public EventId? DeployOn(string node) =>
        _turns.AnswerOf(node) is { RunningDeploy: { Hash: not 0 } deploy } ? deploy : null;

    /// <summary>The member has yet to end its first try of an earlier name, which this deploy may need.</summary>
    public bool IsUnprepared(RpcMember member)
    {
        // No record follows a deploy to named nodes.
        if (!options.Target.IsDeploy || selection.Target.Nodes.Count > 0)
        {
            return false;
        }

        return _turns.AnswerOf(MemberSelection.NameOf(member)) is { FirstUntried: > 0 } answer
            && answer.FirstUntried < options.Target.Details!.FirstSerial;
    }

    private static TurnClaim NewClaim(RolloutOptions options, EventTarget target, ulong number)
    {
        EventTarget filters = EventTarget.Of([.. target.Nodes], target.Filters);
        TurnKind kind = options switch
        {
            { Target.IsDeploy: true } => TurnKind.Deploy,
            { Keeps: true } => TurnKind.KeptEvent,
            _ => TurnKind.Command,
        };
        string label = options.Keeps ? KeptEntry.LabelOf(options.Version) : ShortText.Of(options.Payload);
        return new(kind, options.Name, label, TurnStage.Active)
        {
            IsRollback = options.IsRollback,
            Order = new(options.IsRollback ? 0 : TurnClaim.LastPlace, number),
            Serial = options.Target.Keep?.Serial ?? 0,
            Target = filters.IsEverybody || filters.Bytes.Length > TargetSizeMax ? null : filters,
        };
    }

    private bool IsOwn(TurnClaim claim) => !claim.IsOfServer && claim.HasNameOf(_own) && claim.Serial == _own.Serial;

    /// <param name="pool">The members that the rollout would select without <c>-node</c>.</param>
    private bool Counts(TurnClaim claim, List<RpcMember> selected, List<RpcMember> pool)
    {
        if (selected.Exists(IsCovered))
        {
            return true;
        }

        // Any server of this name is missing from its service. But clients with different servers displace nobody.
        if (claim.HasNameOf(_own))
        {
            return claim.IsOfServer;
        }

        // The servers that -node leaves out must serve meanwhile.
        return Waits && claim.Kind == TurnKind.Deploy && pool.Exists(IsCovered);

        bool IsCovered(RpcMember member) => claim.Covers(member.Name, member.Tags);
    }

    /// <returns>What the deploy must wait for, in words; null for nothing.</returns>
    private string? Ahead()
    {
        if ((survey.Error ?? _readError) is { } error)
        {
            TimeSpan away = clock() - _agentSeenAt;
            return away < _agentTimeMax && away < options.BatchTimeout
                ? $"the return of the agent on {options.EntryNode}"
                : throw new RolloutRefusedException($"{options.EntryNode} is not back ({error}). No node has changed");
        }

        _agentSeenAt = clock();
        if (Newer is { } newer)
        {
            throw new RolloutRefusedException($"{newer.Title} is newer, and takes over. No node has changed");
        }

        if (TurnRules.AheadOfDeploy(_own, _others) is [{ } first, ..])
        {
            return first.Title;
        }

        // The version must succeed on some node before the others can take it from the record.
        List<RpcMember> alive = survey.Members.FindAll(selection.Matches).FindAll(MemberSelection.IsAlive);
        if (alive.Count > 0 && alive.TrueForAll(IsUnprepared))
        {
            return "the earlier deploys on " + NameList.Of(alive.ConvertAll(MemberSelection.NameOf));
        }

        return null;
    }
}
