using System;
using System.Collections.Generic;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

// The commands of `serf run` (docs/protocol/run.md). Each has a queue of its own for one run, and no checkpoint, so
// nothing starts it later or again. Files, the signature's sync and the last check are those of any handler.
internal sealed partial class HandlerScheduler
{
    /// <summary>Commands that run at the same time. A further one is refused, because it must not start late.</summary>
    public const int CommandCountMax = 8;

    private const string ShuttingDown = "the agent is shutting down";

    private readonly List<HandlerQueue> _commands = [];

    // A request to stop can overtake its command. These are the hashes of the IDs: a signature does not cover the
    // Lamport time, so a member can send a copy under another ID that arrives first.
    private readonly RecentSet<ulong> _stopped = new(Limits.RunWatchCountMax);

    /// <summary>Starts a command for this node that has just arrived, or reports why not.</summary>
    public void BeginCommand(HandlerInvocation invocation)
    {
        UserEvent command = (UserEvent)invocation.Event;
        HandlerQueue queue = new(ByteText.FromBytes(command.Payload), depthMax: 1) { IsCommand = true };
        string? rejection = Gate is null || command.Admission is null ? SignatureGate.NoCommands
            : command.Admission.Rejection
                ?? (command.Command!.Excludes(invocation.SelfName) ? "this node was down when the command was signed"
                    : _commands.Count >= CommandCountMax ? $"busy: {CommandCountMax} commands are running"
                    : null);
        if (rejection is not null)
        {
            DropCommand(queue, invocation, rejection);
            return;
        }

        _commands.Add(queue);
        queue.IsActive = true;
        queue.Repeat(invocation with { Options = new(TimeSpan.FromSeconds(command.Command!.TimeoutSeconds)) });
        Begin(queue);
    }

    /// <summary>Ends a command as its timeout would, or keeps it from starting.</summary>
    public void StopCommand(EventId id, string signer)
    {
        if (_stopped.Add(id.Hash) && _commands.Find(one => HashOf(one) == id.Hash) is { } queue
            && !TrySkipFetch(queue, FailureText.StoppedBy(signer)))
        {
            host.Stop(queue, FailureText.StoppedBy(signer));
        }
    }

    private static ulong HashOf(HandlerQueue command) => ((UserEvent)command.Running!).Id.Hash;

    /// <summary>The agent is shutting down, and nobody could enforce the timeouts afterwards.</summary>
    private void StopCommands() => _commands.ForEach(queue => host.Stop(queue, FailureText.Interrupted));

    private void PrepareCommand(HandlerQueue queue, HandlerInvocation invocation)
    {
        if (OutcomeWithoutRun(queue, invocation) is { } known)
        {
            Complete(queue, invocation, known);
            return;
        }

        host.MakeDirectory(((UserEvent)invocation.Event).Id, queue.Claim?.Files ?? [], (directory, error) =>
        {
            string? file = invocation.FilePath is { } path ? directory + path[path.LastIndexOf('/')..] : null;
            queue.RunningInvocation = invocation with { Directory = directory, FilePath = file };
            if (error is null)
            {
                Launch(queue, queue.RunningInvocation);
            }
            else
            {
                Complete(queue, invocation, RunOutcome.Refused(error));
            }
        });
    }

    /// <returns>Null if nothing has happened since its arrival that keeps the command from starting.</returns>
    private RunOutcome? CancellationOf(HandlerQueue queue) => !queue.IsCommand ? null
        : _stopped.Contains(HashOf(queue)) ? new(FailureText.StoppedBeforeStart)
        : LeavesStored || host.IsEnding ? RunOutcome.Refused(ShuttingDown)
        : null;

    private void DropCommand(HandlerQueue queue, HandlerInvocation invocation, string reason)
    {
        LogCommand(queue, invocation, LogLevel.Warn, FailureText.Refusal(reason));
        observer.Dropped(invocation, queue.Command, FailureText.Refusal(reason));
    }

    private void LogCommand(HandlerQueue queue, HandlerInvocation invocation, LogLevel level, string state)
    {
        string signer = invocation.Event.Admission?.Signer is { } known ? $"of {known.Name}" : "of an unknown signer";
        string subject = invocation.IsFetchOnly ? "Files for a command" : "Command";
        EventId id = ((UserEvent)invocation.Event).Id;
        observer.Report(level, $"agent: {subject} {id} {signer}: {state}: {GoText.Quote(queue.Command)}");
    }

    private void ReleaseCommand(HandlerQueue queue)
    {
        if (queue.IsCommand && _commands.Remove(queue) && queue.RunningInvocation!.Directory is { } directory)
        {
            host.RemoveDirectory(directory);
        }
    }
}
