using System;
using System.Collections.Generic;
using Serf.Agent.Files;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Deploys.Runs;
using Serf.Hosts;
using Serf.Jobs.Handlers;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Deploys.Agent;

/// <summary>
/// What the commands of <c>serf run</c> need beyond a handler's process. Handler thread, unless a member says
/// otherwise.
/// </summary>
internal sealed class CommandProcesses(IJobObserver observer, HandlerInbox inbox) : ICommandHost, ILoopExtension
{
    // The runner logs each command itself, and a metric for each would grow without limit.
    private static readonly ProcessRules _commandRules =
        new(AwaitsPermission: true, IsReported: false, EndsSession: true, KeepsOutput: true);

    private readonly CommandGuard _guard = new();

    // The running processes of commands. None may outlive the agent.
    private readonly List<HandlerProcess> _guarded = [];

    // The calls of systemctl that wait for the agent, and how often each has been seen.
    private Dictionary<int, int> _waiters = [];

    // A thread of its own, because a file system that hangs must hold up nothing else.
    private DiskWorker? _syncThread;
    private FileSystemSync? _sync;

    // Null without an event store.
    private CommandDirectories? _directories;

    bool ILoopExtension.HasProcesses => _guarded.Count > 0;

    private HandlerLoop Loop { get => field!; set; }

    /// <summary>Gives commands their working directories. Before the thread starts.</summary>
    /// <inheritdoc cref="CommandDirectories.CleanUp" path="/param"/>
    public void UseDirectory(string path, string nodeName, Action<EventId, string> onInterrupted)
    {
        _directories = new CommandDirectories(path, inbox.Post);
        _directories.CleanUp(nodeName, onInterrupted);
    }

    /// <summary>Ends the programs with which commands wait for the stopping agent. Any thread.</summary>
    public void Unblock() => inbox.Post(() =>
    {
        // systemctl first needs time to hand all its units to systemd, which finishes them without it.
        const int SightingCount = 3;
        string service = AgentWaiters.OwnService();
        Dictionary<int, int> waiters = [];
        foreach (HandlerProcess command in _guarded)
        {
            foreach (int waiter in ProgramsOf(command, words => AgentWaiters.IsServiceStop(words, service)))
            {
                waiters[waiter] = _waiters.GetValueOrDefault(waiter) + 1;
                if (waiters[waiter] == SightingCount)
                {
                    Unblock(command, waiter);
                }
            }
        }

        _waiters = waiters;
    });

    /// <summary>A client has asked for a leave. No further command starts. Any thread.</summary>
    /// <param name="isLeaving">Receives each command that is such a client, on the handler thread.</param>
    public void Close(Action<EventId> isLeaving) => inbox.Post(() =>
    {
        Loop.Handlers.Deploys.Commands.IsClosed = true;
        CommandsThatRun(AgentWaiters.IsLeave).ForEach(process => isLeaving(((CommandRun)process.Script).Event.Id));
    });

    NodeHandlers ILoopExtension.NewHandlers(HandlerLoop loop, int queueDepthMax)
    {
        Loop = loop;
        return new NodeHandlers(observer, loop, queueDepthMax, commandHost: this);
    }

    void ILoopExtension.OnEnded(HandlerProcess process)
    {
        if (_guarded.Remove(process))
        {
            GuardCommands();
        }
    }

    void ILoopExtension.BeginDrain() => Loop.Handlers.Deploys.Commands.StopAll();

    // The agent has not waited for them, after a second signal for example.
    void ILoopExtension.KillProcesses()
    {
        foreach (HandlerProcess process in _guarded)
        {
            process.Kill();
            process.Script.Complete(process.Invocation, RunOutcome.Interrupted);
        }

        _guarded.Clear();
        _guard.Stop();
    }

    void ILoopExtension.Flush() => Loop.Handlers.Deploys.Records.Flush();

    void ICommandHost.ReplaceWorkers() => Loop.ReplaceWorkers();

    void ICommandHost.Start(CommandRun run, HandlerInvocation invocation)
    {
        Loop.MarkRunning();
        string name = invocation.IsCheck ? CommandDirectories.OfCheck(invocation.Directory!) : invocation.Directory!;
        CommandDirectories.Record(name, process: 0, run.Command);
        if (Loop.StartProcess(run, _commandRules, invocation) is { } process)
        {
            _guarded.Add(process);
            CommandDirectories.Record(name, process.Process, run.Command);
            GuardCommands();

            // If the agent is killed before this, the command does not run. Afterwards the guard ends it.
            process.Permit();
        }
    }

    void ICommandHost.Stop(CommandRun run, string failure) =>
        _guarded.Find(process => process.Script == run)?.Expire(Environment.TickCount64, failure);

    void IRunDirectories.MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
    {
        if (_directories is null)
        {
            onCompleted("", "this node has no event store");
        }
        else
        {
            _directories.Make(id, files, onCompleted);
        }
    }

    void IRunDirectories.RemoveDirectory(string path)
    {
        if (path.Length > 0)
        {
            _directories!.Remove(path);
        }
    }

    void ICommandHost.KeepDirectory(string path) => CommandDirectories.RemoveRecords(path);

    bool ICommandHost.HasDirectory(string path) => Libc.TryStat(path, out _);

    void IRunDirectories.SyncDisks(Action<string?> onSynced)
    {
        _syncThread ??= new DiskWorker("sync");
        _sync ??= new FileSystemSync(
            _directories is null ? ["/"] : ["/", _directories.StorePath],
            text => inbox.Post(() => observer.Report(LogLevel.Warn, text)));
        _syncThread.Run(() =>
        {
            string? error = _sync.Run();
            inbox.Post(() => onSynced(error));
        });
    }

    private static void Unblock(HandlerProcess command, int waiter)
    {
        if (Libc.SendSignal(waiter, Libc.SignalKill) == 0)
        {
            command.Print(ByteText.ToBytes(AgentWaiters.Unblocked));
        }
        else if (ProcessTable.StartOf(waiter) != 0)
        {
            // It runs through sudo, so only the end of the agent ends it.
            command.Print(ByteText.ToBytes(AgentWaiters.Stopped));
            command.Expire(Environment.TickCount64, FailureText.Interrupted);
        }
    }

    private List<HandlerProcess> CommandsThatRun(Predicate<List<string>> isProgram) =>
        _guarded.FindAll(process => ProgramsOf(process, isProgram).Count > 0);

    private static List<int> ProgramsOf(HandlerProcess command, Predicate<List<string>> isProgram) =>
        command.Process > 0 ? ProcessTable.FindInSession(command.Process, isProgram) : [];

    private void GuardCommands() => _guard.Watch(
        _guarded.FindAll(static process => process.Process > 0).ConvertAll(static process => process.Process));
}
