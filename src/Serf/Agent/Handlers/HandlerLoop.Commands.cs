using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;

namespace Serf.Agent.Handlers;

// What the commands of `serf run` need beyond a handler's process.
internal sealed partial class HandlerLoop
{
    private readonly CommandGuard _guard = new();

    /// <summary>Null without an event store. Set before the thread starts.</summary>
    public CommandDirectories? Directories { get; set; }

    void IHandlerHost.Stop(HandlerQueue queue, string failure) =>
        _running.Find(process => process.Queue == queue)?.Expire(Environment.TickCount64, failure);

    void IHandlerHost.MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
    {
        if (Directories is null)
        {
            onCompleted("", "this node has no event store");
        }
        else
        {
            Directories.Make(id, files, onCompleted);
        }
    }

    void IHandlerHost.RemoveDirectory(string path)
    {
        if (path.Length > 0)
        {
            Directories!.Remove(path);
        }
    }

    private void RecordCommand(HandlerQueue queue, HandlerInvocation invocation, int process)
    {
        if (invocation.Directory is { } directory)
        {
            CommandDirectories.Record(directory, process, queue.Command);
            GuardCommands();
        }
    }

    private void GuardCommands() => _guard.Watch(_running
        .FindAll(static process => process is { Queue.IsCommand: true, Process: > 0 })
        .ConvertAll(static process => process.Process));

    // The agent has not waited for them, after a second signal for example.
    private void KillCommands()
    {
        foreach (HandlerProcess process in _running.FindAll(static process => process.Queue.IsCommand))
        {
            process.Kill();
            Scheduler.Complete(process.Queue, process.Invocation, RunOutcome.Interrupted);
        }

        _guard.Stop();
    }
}
