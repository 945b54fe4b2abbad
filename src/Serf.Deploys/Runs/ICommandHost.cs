using Serf.Cluster.Handlers;

namespace Serf.Deploys.Runs;

/// <summary>The processes and directories of <see cref="CommandRunner"/>.</summary>
internal interface ICommandHost : IRunDirectories
{
    /// <summary>Starts the program. <see cref="Script.Complete"/> reports the end, possibly within this call.</summary>
    void Start(CommandRun run, HandlerInvocation invocation);

    /// <summary>Ends the program as its timeout would, if it has started.</summary>
    /// <param name="failure">The failure of the run.</param>
    void Stop(CommandRun run, string failure);

    /// <summary>The command or its check has ended, and the directory stays for a further check.</summary>
    void KeepDirectory(string path)
    {
    }

    /// <summary>False if a command or its check has moved or removed its directory.</summary>
    bool HasDirectory(string path) => true;

    /// <summary>Code may have changed. Each persistent handler gets a new process after its current run.</summary>
    void ReplaceWorkers()
    {
    }
}
