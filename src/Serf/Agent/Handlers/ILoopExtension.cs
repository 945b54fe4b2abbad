using Serf.Hosts;

namespace Serf.Agent.Handlers;

/// <summary>Runs processes of its own on the <see cref="HandlerLoop"/>, and gives the scheduler its rules.</summary>
internal interface ILoopExtension
{
    /// <summary>A drain waits for them.</summary>
    bool HasProcesses { get; }

    /// <summary>Called once, while the loop is made.</summary>
    NodeHandlers NewHandlers(HandlerLoop loop, int queueDepthMax);

    /// <summary>Called for each process of the loop, before its outcome is reported.</summary>
    void OnEnded(HandlerProcess process);

    /// <summary>The agent begins to stop.</summary>
    void BeginDrain();

    /// <summary>The thread ends. The processes of handlers go on, and these must not.</summary>
    void KillProcesses();

    /// <summary>The last run has ended. Writes what is not on the disk yet.</summary>
    void Flush();
}
