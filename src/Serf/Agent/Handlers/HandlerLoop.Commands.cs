using System;
using System.Collections.Generic;
using Serf.Agent.Files;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Deploys.Agent;
using Serf.Deploys.Runs;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

// What the commands of `serf run` need beyond a handler's process.
internal sealed partial class HandlerLoop : ICommandHost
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

    /// <summary>Null without an event store. Set before the thread starts.</summary>
    public CommandDirectories? Directories { get; set; }

    /// <inheritdoc cref="HandlerRunner.UnblockCommands"/>
    public void UnblockCommands()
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
    }

    /// <inheritdoc cref="HandlerRunner.CloseCommands"/>
    public void CloseCommands(Action<EventId> isLeaving)
    {
        Scheduler.Commands.IsClosed = true;
        CommandsThatRun(AgentWaiters.IsLeave).ForEach(process => isLeaving(((CommandRun)process.Script).Event.Id));
    }

    void ICommandHost.Start(CommandRun run, HandlerInvocation invocation)
    {
        _isRunning = true;
        string name = invocation.IsCheck ? CommandDirectories.OfCheck(invocation.Directory!) : invocation.Directory!;
        CommandDirectories.Record(name, process: 0, run.Command);
        if (StartProcess(run, _commandRules, invocation) is { } process)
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
        if (Directories is null)
        {
            onCompleted("", "this node has no event store");
        }
        else
        {
            Directories.Make(id, files, onCompleted);
        }
    }

    void IRunDirectories.RemoveDirectory(string path)
    {
        if (path.Length > 0)
        {
            Directories!.Remove(path);
        }
    }

    void ICommandHost.KeepDirectory(string path) => CommandDirectories.RemoveRecords(path);

    bool ICommandHost.HasDirectory(string path) => Libc.TryStat(path, out _);

    void IRunDirectories.SyncDisks(Action<string?> onSynced)
    {
        _syncThread ??= new DiskWorker("sync");
        _sync ??= new FileSystemSync(
            Directories is null ? ["/"] : ["/", Directories.StorePath],
            text => _inbox.Post(() => _observer.Report(LogLevel.Warn, text)));
        _syncThread.Run(() =>
        {
            string? error = _sync.Run();
            _inbox.Post(() => onSynced(error));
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

    private void Unguard(HandlerProcess process)
    {
        if (_guarded.Remove(process))
        {
            GuardCommands();
        }
    }

    private void GuardCommands() => _guard.Watch(
        _guarded.FindAll(static process => process.Process > 0).ConvertAll(static process => process.Process));

    // The agent has not waited for them, after a second signal for example.
    private void KillCommands()
    {
        foreach (HandlerProcess process in _guarded)
        {
            process.Kill();
            process.Script.Complete(process.Invocation, RunOutcome.Interrupted);
        }

        _guarded.Clear();
        _guard.Stop();
    }
}
