using System;
using System.Collections.Generic;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Checkers;

/// <summary>
/// The promises to the handlers of one machine. Runs of a handler never overlap. It runs once for each event of the
/// store. The event is repeated only if the run has failed, and as often as that is configured, or if the agent has
/// ended meanwhile; that happens once more, and not at once. A handler that must not be repeated never is.
/// </summary>
internal sealed class HandlerChecker(ExcuseTally excuses)
{
    // The pause is longer, but each start of the agent halves it.
    private static readonly TimeSpan _pauseMin = TimeSpan.FromMilliseconds(100);

    private readonly Dictionary<(string Handler, int Event), Record> _records = [];
    private readonly Dictionary<string, int> _running = [];
    private readonly SortedSet<(string Handler, int Event)> _owed = [];

    // The handlers of which the disk has synced some progress.
    private readonly HashSet<string> _synced = [];

    /// <summary>Failures of power so far. Runs from before the last one may be repeated.</summary>
    private int _age;

    private bool _hasSyncFault;

    /// <summary>The disk has failed to sync before a run, so that a failure of power may take more than it should.</summary>
    public void FailSync()
    {
        _hasSyncFault = true;
        excuses.Count(NodeExcuses.FailedSyncs);
    }

    /// <summary>A run begins.</summary>
    /// <param name="retryCountMax">Further runs after one that has failed.</param>
    /// <param name="agentAge">The time since the start of the agent.</param>
    /// <returns>The reason why it must not, or null.</returns>
    public string? Begin(string handler, int number, int retryCountMax, bool isOnce, TimeSpan agentAge)
    {
        string run = $"handler {handler} runs for event {number}";
        if (_running.TryGetValue(handler, out int other))
        {
            return $"{run} although it runs for event {other}";
        }

        _running.Add(handler, number);
        _owed.Remove((handler, number));
        if (!_records.TryGetValue((handler, number), out Record? record))
        {
            _records.Add((handler, number), record = new Record());
        }

        string? complaint = record.Count == 0 ? null
            : isOnce && !(_hasSyncFault && record.Age < _age) ? $"{run} again, and must not be repeated"
            : record.Age < _age ? null
            : record.State == State.Done ? $"{run} again, although it was done"
            : record.State == State.Failed && record.Count > retryCountMax ? $"{run} more often than configured"
            : record.State == State.Cut && record.Count > Math.Max(retryCountMax, 1)
            ? $"{run} for the {record.Count + 1}th time, although the agent ended each time"
            : record.State == State.Cut && agentAge < _pauseMin ? $"{run} again without a pause"
            : null;
        excuses.Count(NodeExcuses.Runs);
        if (isOnce && record.Count > 0 && complaint is null)
        {
            excuses.Use(NodeExcuses.AgainAfterFailedSync);
        }
        else if (record is { Count: > 0, State: State.Done } && record.Age < _age)
        {
            excuses.Use(NodeExcuses.AgainAfterPowerFailure);
        }

        record.Count = record.Age < _age ? 1 : record.Count + 1;
        (record.Age, record.State) = (_age, State.Cut);
        return complaint;
    }

    /// <summary>A handler runs for an event, and <see cref="PrefetchChecker"/> decides whether it may.</summary>
    public void Receive(string handler, int number)
    {
        _owed.Remove((handler, number));
        _records.TryAdd((handler, number), new Record());
        excuses.Count(NodeExcuses.Runs);
    }

    /// <summary>The process of a run has ended.</summary>
    public void EndProcess(string handler) => _running.Remove(handler);

    /// <summary>The agent knows how a run has ended.</summary>
    public void End(string handler, int number, bool isDone) =>
        _records[(handler, number)].State = isDone ? State.Done : State.Failed;

    /// <summary>The disk has synced the progress of a handler.</summary>
    public void Sync(string handler) => _synced.Add(handler);

    /// <summary>The power has failed. Runs may be repeated. Those that are owed stay so, and one that was cut short
    /// is owed again, or at least its report.</summary>
    public void LosePower()
    {
        _age++;
        _owed.UnionWith(_running.Select(static run => (run.Key, run.Value)));
        _running.Clear();
        for (int count = _owed.RemoveWhere(owed => !_synced.Contains(owed.Handler)); count > 0; count--)
        {
            excuses.Use(NodeExcuses.UnrunAsNewHandler);
        }
    }

    /// <summary>The node has delivered an event that matches a handler. One that was behind may have read it from the
    /// store before.</summary>
    public void Owe(string handler, int number)
    {
        if (!_records.ContainsKey((handler, number)))
        {
            _owed.Add((handler, number));
        }
    }

    /// <summary>The agent has reported that the handler does not run for the event again.</summary>
    public void GiveUp(string handler, int number) => _owed.Remove((handler, number));

    /// <summary>The store has given up an event of a damaged file.</summary>
    public void Lose(int number) => _owed.RemoveWhere(owed => owed.Event == number);

    /// <summary>An event for which a handler has not run, or null.</summary>
    /// <param name="isThere">The store has the event, or has got it back.</param>
    /// <param name="used">Gets the excuses.</param>
    /// <param name="isRoomy">The store has not had to drop any event.</param>
    public string? Unhandled(Func<int, bool> isThere, ExcuseTally used, bool isRoomy = true)
    {
        foreach ((string handler, int number) in _owed)
        {
            if (isThere(number))
            {
                return $"handler {handler} has not run for event {number}";
            }

            used.Use(isRoomy ? NodeExcuses.UnrunWithoutCopy : NodeExcuses.UnrunAfterDrop);
        }

        return null;
    }

    private enum State
    {
        /// <summary>The run continues, or has ended without its agent.</summary>
        Cut,
        Done,
        Failed,
    }

    private sealed class Record
    {
        public int Count { get; set; }

        public int Age { get; set; }

        public State State { get; set; }
    }
}
