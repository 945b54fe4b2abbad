using System;

namespace Serf.Cluster.Handlers;

/// <summary>What a run needs besides its program.</summary>
[Flags]
internal enum RunNeeds : byte
{
    None = 0,

    /// <summary>The disk has the handler's progress, and <see cref="IRunRules.Record"/>, before the run.</summary>
    Record = 1,

    /// <summary>The program gets copies of the files, because the originals must outlive the run.</summary>
    Copies = 2,

    /// <summary>The run succeeds only when the machine's disks have what the program has written.</summary>
    SyncedEnd = 4,
}

/// <summary>
/// What an extension adds to the runs of handlers: it can stop a run, or record it. The calls about a run come in the
/// order of these members, on the handler thread.
/// </summary>
internal interface IRunRules
{
    /// <summary>The event waits neither for the clock nor for the retry of another handler.</summary>
    bool IsUrgent(UserEvent userEvent);

    RunNeeds NeedsOf(HandlerQueue queue, HandlerInvocation run);

    /// <summary>The last check. It is repeated after each wait.</summary>
    /// <returns>Null if the program is to run.</returns>
    RunOutcome? Check(HandlerQueue queue, HandlerInvocation run);

    /// <summary>Begins a run that needs <see cref="RunNeeds.Record"/>.</summary>
    /// <returns>The work for the disk's thread; null for none.</returns>
    Action? Record(HandlerQueue queue, HandlerInvocation run);

    void OnStarting(HandlerQueue queue, HandlerInvocation run);

    /// <summary>The run of a user event may be passed to its program together with others.</summary>
    bool FitsBatch(HandlerQueue queue, HandlerInvocation run);

    /// <summary>The run of a user event has ended, and the handler's progress is about to be saved.</summary>
    void OnEnding(HandlerQueue queue, HandlerInvocation run, in RunOutcome outcome);

    /// <param name="isOver">The handler does not run for this event again.</param>
    void OnEnded(HandlerQueue queue, UserEvent userEvent, in RunOutcome outcome, bool isOver);

    void OnHandlersChanged();

    /// <summary>Ends the runs that need no longer wait for their files, after each turn of the thread.</summary>
    void EndNeedlessFetches();

    /// <summary>Does what else is due, once the idle handlers have asked for work.</summary>
    /// <returns>When to call this again; <see cref="long.MaxValue"/> for never.</returns>
    long Advance();
}
