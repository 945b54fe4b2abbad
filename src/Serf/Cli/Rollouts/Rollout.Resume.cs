using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Rollouts;

// Prints the command for whatever remains, and goes on from it (docs/protocol/commands.md#resuming).
internal sealed partial class Rollout
{
    // The selected nodes that this part of the rollout leaves out.
    private readonly HashSet<string> _done = [];

    // Those of them that earlier parts have finished. They still belong to the rollout.
    private readonly List<string> _finished = [];

    // The names of -skip, and those of them that the user has left out, not an earlier part.
    private List<string> _skip = [];
    private List<string> _spared = [];

    // The batches since the stop that have had the same content, as when a resume command is run again.
    private readonly List<EventId> _later = [];

    // The batches that a later part must ask about: those of -resume, and the last one.
    private readonly List<string> _earlier = [];
    private string? _lastBatch;

    // The Lamport time of the first batch of all parts; 0 if the user has left out nodes by hand, null before it.
    private ulong? _since;

    // The last name of the nodes that have begun in name order.
    private ByteString _after = flags.After;

    private static EventId IdIn(string text) => EventId.TryParse(text, out EventId id) ? id : default;

    private bool IsLeftOut(RpcMember member) => member.Name <= flags.After && !flags.Also.Contains(NameOf(member));

    private void CheckPlace(List<RpcMember> members)
    {
        HashSet<string> names = [.. members.ConvertAll(NameOf)];
        if (flags.Also.Find(name => !names.Contains(name)) is { } unknown)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{unknown}' is not among the selected members; to skip it, remove it from -also"));
        }

        if (!_after.IsEmpty && !names.Contains(_after.ToString()))
        {
            Hint.Write(context, VisibleText.Of(
                $"'{_after}' is not among the selected members; the rollout takes the names that sort after it"));
        }

        ReadSkip();
        if (_skip.FindAll(name => !names.Contains(name)) is { Count: > 0 } strangers)
        {
            Warn("these names of -skip are not among the selected members", strangers);
        }
    }

    private void ReadSkip()
    {
        List<RpcMember> all = flags.Skip.Count > 0 ? selection.All() : [];
        List<string> names = all.ConvertAll(NameOf);
        _skip = TargetFlags.NamesIn(flags.Skip, all);

        // A resume command may name a node that has been removed since.
        _spared = flags.Resume.Length == 0 ? _skip : [];
        if (_spared.Find(name => !names.Contains(name)) is { } unknown)
        {
            string meant = NearestName.Of(unknown, names) is { } near ? $"; did you mean '{near}'?" : "";
            throw new CommandException(VisibleText.Of($"Error: -skip: no member is named '{unknown}'{meant}"));
        }
    }

    /// <summary>Makes sure that the finished nodes have what this part sends, and that no node has newer.</summary>
    private void CheckEarlierPart(RolloutHistory history, List<RpcMember> members)
    {
        List<string> nodes = members.FindAll(selection.MayHaveHandler).ConvertAll(NameOf);
        _since = nodes.Exists(_done.Contains) ? 0 : null;
        if (flags.Resume.Length == 0)
        {
            return;
        }

        (EventId first, EventId last) = (IdIn(flags.Resume[1]), IdIn(flags.Resume[^1]));
        _spared = history.Unreached(_skip, first);
        nodes.RemoveAll(_spared.Contains);
        List<string> done = nodes.FindAll(_done.Contains);
        bool isChanged = IdIn(flags.Resume[0]).Hash != history.Content;
        if (isChanged)
        {
            Refuse("the files, the command or the payload have changed since the rollout began on", done);
        }
        else
        {
            history.Recognize(last);
        }

        sender.Resume(history.RecognizeSuccessors(first), ulong.Max(history.LatestTime, last.Time));
        Refuse("something newer has run since on", nodes.FindAll(node => history.IsOvertaken(node, last)));
        _finished.AddRange(done);
        foreach (string node in nodes.FindAll(node => !_done.Contains(node) && history.HasMovedOn(node, last)))
        {
            _since ??= 0;
            _later.AddRange(_later.Contains(history.LastOf(node)) ? [] : [history.LastOf(node)]);
        }

        if (isChanged)
        {
            return;
        }

        _since = IdIn(flags.Resume[0]).Time;
        _earlier.AddRange(flags.Resume[1..]);
        List<string> joined = history.Unnamed(done.FindAll(node => !_skip.Contains(node)), _since.Value)
            .FindAll(node => members.Exists(member => ClusterSelection.IsAlive(member) && NameOf(member) == node));
        if (joined.Count > 0)
        {
            Warn(JoinedText, joined);
            _done.ExceptWith(joined);
        }
    }

    private void Refuse(string reason, List<string> nodes)
    {
        if (nodes.Count > 0)
        {
            throw new CommandException("Error: " + reason + " " + VisibleText.Of(NameList.Of(nodes))
                + ". Nothing was sent. To accept that, remove -resume. To start from the first node:\n  "
                + RestartCommand());
        }
    }

    private string RestartCommand() => flags.ResumeCommand(
        command, _spared.ConvertAll(static node => "-skip=" + node), new EventOutcome(expectation));

    /// <summary>Gives no second batch to nodes that have succeeded since, or still have the first one to run.</summary>
    private void TakeLateResults(bool waits)
    {
        foreach (EventId id in (List<EventId>)[.. _earlier.ConvertAll(IdIn), .. _later])
        {
            RolloutHistory history = sender.History!;
            List<string> open = _rest.ConvertAll(NameOf).FindAll(node => !history.HasMovedOn(node, id));
            SortedDictionary<string, EventReport> reports = history.ReportsOf(id, waits: false);
            bool IsRunning(string node) => reports.GetValueOrDefault(node)?.State == RunState.Waiting;
            if (waits && open.FindAll(IsRunning) is { Count: > 0 } running)
            {
                Warn("waiting for these members, which still run their earlier batch", running);
                reports = history.ReportsOf(id, waits: true);
            }

            List<string> taken = open.FindAll(node => reports.GetValueOrDefault(node)
                is { State: RunState.Waiting } or { State: RunState.Down, KeepsEvents: true });
            taken.ForEach(node => _outcome.Add(node, reports[node]));
            taken.AddRange(open.FindAll(node => !taken.Contains(node)
                && reports.TryGetValue(node, out EventReport? report) && sender.TryAdopt(node, id, report, _outcome)));
            _rest.RemoveAll(member => taken.Contains(NameOf(member)));
            if (taken.Count > 0)
            {
                Warn("these members have had their batch, and its result counts", taken);
            }
        }
    }

    /// <summary>Runs the checks that the nodes of an earlier part still owe.</summary>
    /// <returns>As <see cref="RunBatches"/>; null to go on.</returns>
    private string? AwaitAdopted()
    {
        if (_outcome.Reports.Count == 0)
        {
            return null;
        }

        if (FindConflict() is { } conflict)
        {
            return conflict;
        }

        sender.Refresh([], waits: false, _outcome);
        return FindConflict() ?? (_rest.Count > 0 && FailureCount() > _failureCountMax ? "" : null);
    }

    private void RecordBegun(RpcMember member)
    {
        _after = member.Name > _after && !GoesFirst(member) ? member.Name : _after;
        if (sender.IdOf(NameOf(member)) is { } id)
        {
            _lastBatch = id;
            _since ??= IdIn(id).Time;
        }
    }

    /// <returns>The flags that select the failed nodes, and those that have not begun.</returns>
    private List<string> PlaceOf(List<string> failed)
    {
        // With -also, a node would count even if it has left or vanished.
        List<string> names = [.. _nodes, .. _done];
        ByteString after = _after;
        foreach (RpcMember member in _rest)
        {
            if (member.Name <= after && !failed.Contains(NameOf(member)) && !flags.Also.Contains(NameOf(member))
                && (!selection.IsRequired(member) || MayVanish(member)))
            {
                after = default;
                foreach (string node in names)
                {
                    ByteString name = ByteString.FromText(node);
                    after = name < member.Name && name > after ? name : after;
                }
            }
        }

        HashSet<string> open = [.. failed, .. _rest.ConvertAll(NameOf)];
        names.Sort(string.CompareOrdinal);
        List<string> place = StateOf(failed);
        place.AddRange(after.IsEmpty ? [] : ["-after=" + after.ToString()]);
        foreach (string node in names)
        {
            bool isAfter = ByteString.FromText(node) > after;
            bool isDone = !open.Contains(node) && (_done.Contains(node) || _outcome.Reports.ContainsKey(node));
            if (isDone && (isAfter || _skip.Contains(node)))
            {
                place.Add("-skip=" + node);
            }
            else if (open.Contains(node) && !after.IsEmpty && (!isAfter || failed.Contains(node)))
            {
                place.Add("-also=" + node);
            }
        }

        return place;
    }

    /// <returns>The flag <c>-resume</c>, if a batch was sent.</returns>
    private List<string> StateOf(List<string> failed)
    {
        List<string> parts = [.. _earlier];
        string last = _lastBatch ?? "";
        foreach (string node in failed)
        {
            if (!_outcome.Reports[node].IsFinal && sender.IdOf(node) is { } id && id != last && !parts.Contains(id))
            {
                parts.Add(id);
            }
        }

        parts.AddRange(last.Length > 0 ? [last] : []);
        EventId start = new(_since ?? 0, sender.History?.Content ?? 0);
        return parts.Count == 0 ? [] : ["-resume=" + start.ToString() + "," + string.Join(',', parts)];
    }

    private void PrintResume()
    {
        List<string> failed =
            _outcome.Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused));
        if (Keeps)
        {
            // If the agent has refused the first batch, its error follows.
            context.Error.Write(_outcome.Reports.Count == 0
                ? ""
                : "This version is not kept. To resume, repeat the command; see also 'serf kept'\n");
        }
        else if (_hasConflict)
        {
            // The newer event may have reached nodes that had finished.
            string other = IsKeptForDown ? "event" : "rollout";
            context.Error.Write(
                $"To resume from the first node, in spite of the newer {other}:\n  {RestartCommand()}\n");
        }
        else if (failed.Count + _rest.Count > 0)
        {
            string line = flags.ResumeCommand(command, PlaceOf(failed), _outcome);
            List<string> open =
                _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down or NodeOutcome.Unknown);
            open.RemoveAll(node =>
                _outcome.Reports[node].State == RunState.NotRun || (IsCommand && _downAtStart.Contains(node)));
            open.RemoveAll(_rest.ConvertAll(NameOf).Contains);
            open.RemoveAll(sender.LacksOnlyCheck);
            open.AddRange(failed.FindAll(node => _outcome.Reports.GetValueOrDefault(node)?.IsFromNewAgent == true));
            if (open.Count > 0 && !sender.IsQuery)
            {
                string what = IsCommand ? "command" : "handler";
                Warn($"these members have no result, and may run the {what} twice if you resume with them", open);
            }

            string retry = failed.Count > 0 ? " and retry the failed nodes" : "";
            context.Error.Write($"To resume{retry}:\n  {line}\n");
        }
    }
}
