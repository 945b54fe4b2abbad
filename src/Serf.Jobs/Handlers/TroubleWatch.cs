using System;
using Serf.Cluster.Handlers;

namespace Serf.Jobs.Handlers;

/// <summary>
/// Decides which <see cref="HandlerTrouble"/> a <see cref="JobSlot"/> has. Each change costs a hello to every member,
/// so a single crash is none, and the attempts of a program that keeps crashing do not interrupt it.
/// </summary>
internal sealed class TroubleWatch
{
    // Only several failures in a row delay a start for longer.
    private const int ShortDelayMilliseconds = 1000;

    // The time that a program gets to start, and to fail again.
    private const int StartMilliseconds = 5000;

    // A run that has failed since the last update.
    private RunOutcome? _failed;
    private string _restartFailure = "";
    private long _restartingUntil;

    public HandlerTrouble Trouble { get; private set; }

    /// <summary>Why the handler is <see cref="HandlerTrouble.Restarting"/>; otherwise empty.</summary>
    public string Failure { get; private set; } = "";

    /// <summary>When <see cref="Update"/> is needed at the latest.</summary>
    public long Deadline => Trouble == HandlerTrouble.Restarting ? _restartingUntil : long.MaxValue;

    public void RecordEnd(in RunOutcome outcome)
    {
        _restartingUntil = 0;

        // A job can also go back for reasons that are not the program's, such as its files or a wrong clock.
        bool isOfProgram = outcome.IsAttempt || outcome.Reason is not null;
        _failed = !outcome.IsSuccess && isOfProgram ? outcome : null;
    }

    /// <param name="startAt">When the next program may start.</param>
    /// <returns>Whether the trouble or its failure has changed.</returns>
    public bool Update(long startAt, bool isUnanswered, long now)
    {
        if (_failed is { } outcome && startAt - now > ShortDelayMilliseconds)
        {
            _restartFailure = outcome.Summary;
            _restartingUntil = startAt + StartMilliseconds;
        }

        // The application behind a URL returns at a time that nobody knew.
        _restartingUntil = Math.Min(_restartingUntil, startAt + StartMilliseconds);
        _failed = null;
        if (now < _restartingUntil)
        {
            return Set(HandlerTrouble.Restarting, _restartFailure);
        }

        return Set(isUnanswered ? HandlerTrouble.Unanswered : HandlerTrouble.None, "");
    }

    private bool Set(HandlerTrouble trouble, string failure)
    {
        bool hasChanged = trouble != Trouble || failure != Failure;
        Trouble = trouble;
        Failure = failure;
        return hasChanged;
    }
}
