using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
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

        if (flags.Skip.FindAll(name => !names.Contains(name)) is { Count: > 0 } strangers)
        {
            Warn("these names of -skip are not among the selected members", strangers);
        }
    }

    /// <summary>Makes sure that the nodes which are left out have what this part sends.</summary>
    private void CheckEarlierPart(RolloutHistory history, List<RpcMember> members)
    {
        List<string> done = members.FindAll(selection.MayHaveHandler).ConvertAll(NameOf).FindAll(_done.Contains);
        _since = done.Count > 0 ? 0 : null;
        if (flags.Resume.Length == 0)
        {
            return;
        }

        if (IdIn(flags.Resume[0]).Hash != history.Content)
        {
            Refuse("the files, the command or the payload have changed since the rollout began on", done);
            return;
        }

        _since = IdIn(flags.Resume[0]).Time;
        _earlier.AddRange(flags.Resume[1..]);
        EventId last = IdIn(_earlier[^1]);
        Refuse("something newer has run since on", done.FindAll(node => history.IsOvertaken(node, last)));
        List<string> joined = history.Unnamed(done.FindAll(node => !flags.Skip.Contains(node)), _since.Value)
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
            string line = flags.ResumeCommand(command, [], new EventOutcome(expectation));
            throw new CommandException("Error: " + reason + " " + VisibleText.Of(NameList.Of(nodes))
                + ". Nothing was sent. To accept that, remove -resume. To start from the first node:\n  " + line);
        }
    }

    /// <summary>Gives no second batch to nodes that have succeeded since, or still have the first one to run.</summary>
    private void TakeLateResults(bool waits)
    {
        foreach (string batch in _earlier)
        {
            EventId id = IdIn(batch);
            RolloutHistory history = sender.History!;
            List<string> open = _rest.ConvertAll(NameOf).FindAll(node => !history.HasMovedOn(node, id));
            SortedDictionary<string, EventReport> reports = history.ReportsOf(id, waits: false);
            bool IsRunning(string node) => reports.GetValueOrDefault(node)?.State == RunState.Waiting;
            if (waits && open.FindAll(IsRunning) is { Count: > 0 } running)
            {
                Warn("waiting for these members, which still run their earlier batch", running);
                reports = history.ReportsOf(id, waits: true);
            }

            List<string> taken = open.FindAll(node => reports.GetValueOrDefault(node) switch
            {
                { State: RunState.Waiting } or { State: RunState.Down, KeepsEvents: true } => true,
                { IsSuccess: true, ReplacedBy: null } => !sender.HasChecks,
                _ => false,
            });
            taken.ForEach(node => _outcome.Add(node, reports[node]));
            _rest.RemoveAll(member => taken.Contains(NameOf(member)));
            if (taken.Count > 0)
            {
                Warn("these members have had their batch, and its result counts", taken);
            }
        }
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
            if (isDone && (isAfter || flags.Skip.Contains(node)))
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
        if (_hasConflict)
        {
            // The newer event may have reached nodes that had finished.
            string line = flags.ResumeCommand(command, [], new EventOutcome(expectation));
            string other = sender.IsQuery ? "rollout" : "event";
            context.Error.Write($"To resume from the first node, in spite of the newer {other}:\n  {line}\n");
        }
        else if (failed.Count + _rest.Count > 0)
        {
            string line = flags.ResumeCommand(command, PlaceOf(failed), _outcome);
            List<string> open =
                _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down or NodeOutcome.Unknown);
            open.RemoveAll(node =>
                _outcome.Reports[node].State == RunState.NotRun || (IsCommand && _downAtStart.Contains(node)));
            open.RemoveAll(_rest.ConvertAll(NameOf).Contains);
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
