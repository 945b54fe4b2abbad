using System;
using Serf.Cluster.Signing;

namespace Serf.Cluster.Handlers;

/// <summary>What an extension adds to the runs of handlers. The defaults add nothing. On the handler thread.</summary>
internal interface IRunRules
{
    /// <summary>The extension's own runs, which the end of the agent waits for.</summary>
    int Count => 0;

    bool IsSyncing => false;

    SignatureGate? Gate { set { } }

    TimeSpan AgeMax { set { } }

    bool IsClosed { set { } }

    void OnHandlersChanged() { }

    /// <returns>Null if the program is to run.</returns>
    RunOutcome? Check(HandlerQueue queue, HandlerInvocation run) => null;

    /// <summary>The run may be passed to its program together with others.</summary>
    bool FitsBatch(HandlerQueue queue, HandlerInvocation run) => true;

    /// <summary>The run changes a version, so it gets its own copy of the files, and its end is synced.</summary>
    bool Installs(HandlerQueue queue, HandlerInvocation run) => false;

    /// <returns>What must be synced before the program starts; null for nothing.</returns>
    Action? Record(HandlerQueue queue, HandlerInvocation run) => null;

    void OnStarting(HandlerQueue queue, HandlerInvocation run) { }

    /// <summary>Before the handler's progress is saved.</summary>
    void OnEnding(HandlerQueue queue, HandlerInvocation run, in RunOutcome outcome) { }

    void OnEnded(HandlerQueue queue, UserEvent userEvent, in RunOutcome outcome, bool isOver) { }

    /// <returns>Null, or the end of a run that need no longer wait for its files.</returns>
    RunOutcome? EndOfFetch(HandlerQueue queue) => null;

    void GiveBackFetches() { }

    /// <returns>When it has work again.</returns>
    long Advance() => long.MaxValue;

    void End() { }
}

internal sealed class NoRunRules : IRunRules;
