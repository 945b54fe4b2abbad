using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Records;
using Serf.Primitives;
using Serf.Primitives.Text;
using static Serf.Deploys.Rollouts.MemberSelection;
using static Serf.Deploys.Rollouts.ServerTable;

namespace Serf.Deploys.Rollouts;

/// <summary>The flags with which a stopped rollout goes on.</summary>
/// <param name="State">Null if no batch was sent.</param>
/// <param name="After">Empty for none.</param>
/// <param name="Exceptions">By name: the nodes for <c>-also</c> if true, and for <c>-skip</c> if false.</param>
/// <param name="HasFailures">The next part would retry some nodes.</param>
internal sealed record ResumePlace(
    ResumeState? State, ByteString After, List<(string Node, bool IsIncluded)> Exceptions, bool HasFailures);

// Goes on from an earlier part, and tells where the next one begins (docs/protocol/rollouts.md#resuming).
internal sealed partial class RolloutPlanner
{
    // The batches that a later part must ask about.
    private readonly List<EventId> _earlier = [];

    // The batches since the stop that have had the same content, as when a resume command is run again.
    private readonly List<EventId> _later = [];

    // The Lamport time of the first batch of all parts; 0 if the user has left out nodes by hand, null before it.
    private ulong? _since;

    // The last name of the nodes that have begun in name order.
    private ByteString _after;

    /// <summary>The names of <c>-skip</c> that the user has left out, and not an earlier part.</summary>
    public List<string> Spared =>
        [.. _options.Skip.Where(node => _options.Resume?.Finished.Contains(ResumeState.KeyOf(node)) != true)];

    /// <summary>The nodes that have no result, and would get another batch from the next part.</summary>
    public List<string> MayRunTwice() => Unsuccessful().FindAll(MayRunTwice);

    /// <returns>Null if nothing remains to be done.</returns>
    public ResumePlace? Place()
    {
        List<string> failed = Unsuccessful();
        if (failed.Count + Rest.Count == 0)
        {
            return null;
        }

        List<string> names = NamesOf(_servers.Where(static one => one.Stage != ServerStage.Outside));
        ByteString after = AfterOf(names, failed);
        HashSet<string> open = [.. failed, .. NamesOf(Rest)];
        List<(string Node, bool IsIncluded)> exceptions = [];
        foreach (string node in names)
        {
            bool isAfter = ByteString.FromText(node) > after;
            if (open.Contains(node))
            {
                // -after would leave it out. A node that has failed must count even if it goes.
                bool needsName = !isAfter || failed.Contains(node);
                if (needsName && !after.IsEmpty)
                {
                    exceptions.Add((node, IsIncluded: true));
                }
            }
            else if (IsLeftOut(node) || Outcome.Reports.ContainsKey(node))
            {
                // -after would take it again. A name that the user has left out stays in the command.
                if (isAfter || _options.Skip.Contains(node))
                {
                    exceptions.Add((node, IsIncluded: false));
                }
            }
        }

        List<string> finished = [.. exceptions.Where(static one => !one.IsIncluded).Select(static one => one.Node)];
        return new(StateOf(failed, [.. finished.Except(Spared)]), after, exceptions, failed.Count > 0);
    }

    private static void RefuseResume(string reason, List<string> nodes)
    {
        if (nodes.Count > 0)
        {
            nodes.Sort(StringComparer.Ordinal);
            throw new RolloutRefusedException($"{reason} {NameList.Of(nodes)}. Nothing was sent", isOutdated: true);
        }
    }

    private bool IsLeftOut(string node) => _servers.Of(node).IsLeftOut;

    private bool IsLeftOut(RpcMember member) => member.Name <= _options.After && !IsNamed(member);

    private void CheckPlace(List<RpcMember> members)
    {
        HashSet<string> names = [.. members.ConvertAll(NameOf)];
        if (_options.Also.FirstOrDefault(name => !names.Contains(name)) is { } unknown)
        {
            throw new RolloutRefusedException(
                $"'{unknown}' is not among the selected members; to skip it, remove it from -also");
        }

        if (!_after.IsEmpty && !names.Contains(_after.ToString()))
        {
            _reporter.Hint(
                $"'{_after}' is not among the selected members; the rollout takes the names that sort after it");
        }

        Warn("these names of -skip are not among the selected members", [.. _options.Skip.Except(names)]);
    }

    /// <summary>Makes sure that the finished nodes have what this part sends, and that no node has newer.</summary>
    private IEnumerable<RolloutStep> CheckEarlierPart(List<RpcMember> members)
    {
        List<string> nodes = members.FindAll(_selection.MayHaveHandler).ConvertAll(NameOf);
        _since = nodes.Exists(IsLeftOut) ? 0 : null;
        if (_options.IsQuery || _options.Resume is not { } state)
        {
            yield break;
        }

        nodes.RemoveAll(Spared.Contains);
        List<string> done = nodes.FindAll(IsLeftOut);
        bool isChanged = state.Content != _options.Content;
        RefuseResume(
            "the files, the command or the payload have changed since the rollout began on", isChanged ? done : []);

        ulong last = state.Batches[^1].Time;
        bool IsForeign(RunMark mark) => mark.Content != _options.Content && mark.Event.Time > last;
        yield return Do(_rivals.AskAbout(nodes, IsForeign));
        RefuseResume(
            "something newer has run since on",
            nodes.FindAll(node => _rivals.MarksOf(node).Any(IsForeign) || IsUndone(node, state)));

        List<RunMark> marks = [.. nodes.SelectMany(_rivals.MarksOf)];
        _rivals.Resume(marks.Select(static mark => mark.Event.Time).Append(last).Max());
        done.ForEach(node => _servers.Of(node).Stage = ServerStage.FinishedEarlier);
        _rivals.RecordFinished(state.Since > 0 ? done : [], state.Since);
        _later.AddRange(nodes.Except(done).SelectMany(_rivals.MarksOf)
            .Select(static mark => mark.Event).Where(id => id.Time > last).Distinct());
        if (isChanged)
        {
            _since ??= _later.Count > 0 ? 0 : null;
            yield break;
        }

        _since = state.Since;
        _earlier.AddRange(state.Batches);
        List<string> joined = done.FindAll(node => !_options.Skip.Contains(node) && HasMissed(node, state));
        Warn(JoinedText, joined);
        joined.ForEach(node => _servers.Of(node).Stage = ServerStage.Outside);
    }

    // Something else has reached a finished node while the earlier parts ran.
    private bool IsUndone(string node, ResumeState state)
    {
        if (state.Since == 0 || !IsLeftOut(node))
        {
            return false;
        }

        RunMark? newest = _rivals.MarksOf(node).MaxBy(static mark => mark.Event.Time);
        return newest?.Event.Time > state.Since && newest.Content != _options.Content;
    }

    private bool HasMissed(string node, ResumeState state)
    {
        if (state.Since == 0 || !_survey.Records.TryGetValue(node, out RecordAnswer? record))
        {
            return false;
        }

        // An earlier part may have upgraded the node to its first release with records.
        if (record is { Last: null, HasUnrecordedPast: true })
        {
            return false;
        }

        return !_rivals.MarksOf(node).Any(mark => mark.Event.Time >= state.Since);
    }

    /// <summary>Gives no second batch to nodes that have succeeded since, or still have the first one to run.</summary>
    private IEnumerable<RolloutStep> TakeLateResults()
    {
        foreach (EventId id in _earlier.Concat(_later).ToList())
        {
            Dictionary<string, EventReport> reports = [];
            bool Note(string node, EventReport report)
            {
                reports[node] = report;
                return false;
            }

            yield return new ReadStep(id, ReadPurpose.Internal, waits: false, Note);
            List<RpcMember> open = RestMembers.FindAll(member => reports.ContainsKey(NameOf(member))
                && !_rivals.MarksOf(NameOf(member)).Any(mark => mark.Event.Time > id.Time));

            // An agent that has never got the batch reports all members that are down, whomever the batch has named.
            if (reports.GetValueOrDefault(_options.EntryNode) is { State: RunState.Unknown })
            {
                open.RemoveAll(member => reports[NameOf(member)].State == RunState.Down);
            }

            List<string> running = open.ConvertAll(NameOf).FindAll(node => reports[node].State == RunState.Waiting);
            if (running.Count > 0 && !_options.IsDryRun)
            {
                Warn("waiting for these members, which still run their earlier batch", running);
                yield return new ReadStep(id, ReadPurpose.Internal, waits: true, Note);
            }

            List<RpcMember> taken = open.FindAll(member => TryAdopt(member, id, reports[NameOf(member)]));
            taken.ForEach(member => _servers.Of(member).Stage = ServerStage.Done);
            _rivals.RecordFinished(taken.ConvertAll(NameOf), id.Time);
            Warn("these members have had their batch, and its result counts", taken.ConvertAll(NameOf));
        }
    }

    /// <returns>False if the node needs a new batch.</returns>
    private bool TryAdopt(RpcMember member, EventId batch, EventReport report)
    {
        string node = NameOf(member);
        if (report is { State: RunState.Waiting } or { State: RunState.Down, KeepsEvents: true })
        {
            _servers.Of(node).Batch = new SentBatch(batch, _now, member, Service.Serving);
            Outcome.Add(node, report);
            return true;
        }

        if (_held is not null)
        {
            return AwaitsVerdict(member, batch, report)
                && _held.TryHold(node, batch, report, mayBeAway: true);
        }

        if (report is not { IsSuccess: true, ReplacedBy: null })
        {
            return false;
        }

        Outcome.Add(node, report);
        return true;
    }

    private bool AwaitsVerdict(RpcMember member, EventId batch, EventReport report)
    {
        if (_survey.LastOf(NameOf(member)) is { } record && record.Mark.Event == batch
            && report.Results is [.., { IsVerdict: true }])
        {
            return record.State != RecordState.Failed;
        }

        // It may be in the restart that its batch has begun. A restart that no record shows cannot be told.
        if (_options.Health!.AwaitsReturn)
        {
            return report.State is RunState.Down or RunState.Silent;
        }

        return report.IsSuccess;
    }

    private void RecordBegun(ServerProgress server)
    {
        if (server.Member.Name > _after && !GoesFirst(server))
        {
            _after = server.Member.Name;
        }

        _since ??= server.Batch?.Id.Time;
    }

    private bool MayRunTwice(string node)
    {
        EventReport report = Outcome.Reports[node];
        if (_options.IsQuery)
        {
            return false;
        }

        // Nobody knows whether the agent before has begun it.
        if (report.IsFromNewAgent)
        {
            return true;
        }

        if (Outcome.Of(node) == NodeOutcome.Failed || report.State == RunState.NotRun)
        {
            return false;
        }

        // A command has excluded the nodes that were down.
        if (_options.IsCommand && _servers.Of(node).WasDown)
        {
            return false;
        }

        // It has had no batch.
        if (_servers.Of(node).HasPlace)
        {
            return false;
        }

        // The next part only waits for such a node again.
        return _servers.Of(node).Check is null || _options.Health!.AwaitsReturn;
    }

    // With -also, a node would count even if it has left or vanished. So such a node must sort after -after.
    private ByteString AfterOf(List<string> names, List<string> failed)
    {
        ByteString after = _after;
        foreach (RpcMember member in RestMembers)
        {
            bool isOptional = !_selection.IsRequired(member) || MayVanish(member);
            bool countsAnyway = failed.Contains(NameOf(member)) || IsNamed(member);
            if (member.Name <= after && isOptional && !countsAnyway)
            {
                after = names.Select(ByteString.FromText).Where(name => name < member.Name).DefaultIfEmpty().Max();
            }
        }

        return after;
    }

    private ResumeState? StateOf(List<string> failed, List<string> finished)
    {
        List<EventId> batches = [.. _earlier];
        batches.AddRange(failed.Where(IsOpen).Select(node => _servers.Of(node).Batch?.Id).OfType<EventId>());
        batches.AddRange(Batches.TakeLast(1));
        return batches.Count == 0
            ? null
            : new(_since ?? 0, _options.Content, finished.ConvertAll(ResumeState.KeyOf),
                [.. batches.Distinct().OrderBy(static id => id.Time)]);

        // A node that has missed the timeout of its wait may still be away.
        bool IsOpen(string node) => !Outcome.Reports[node].IsFinal || _options.Health is { AwaitsReturn: true };
    }
}
