using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Simulation.Files;

/// <summary>The promises about files. Each method returns null, or the promise that was broken.</summary>
internal sealed class FileChecker(FileCluster cluster)
{
    public const string HandlerFailure = "exit status 1";

    // Members know each other again this long after a start or a partition.
    private static readonly TimeSpan _settling = TimeSpan.FromSeconds(20);

    private readonly HashSet<(int Slot, int Send)> _claims = [];

    public List<FileSend> Sends { get; } = [];

    /// <summary>The slots on which an event without files has run.</summary>
    public HashSet<int> Pinged { get; } = [];

    private Instant Now => cluster.World.Now;

    public FileSend SendOf(UserEvent userEvent) => Sends[BitConverter.ToInt32(userEvent.Payload)];

    public void Take(FileMachine machine, UserEvent userEvent)
    {
        FileSend? send = userEvent.Payload is { Length: > 0 } ? SendOf(userEvent) : null;
        for (int index = 0; index < machine.HandlerCount && send is { Name: FileSend.Deploy } && send.Selects(machine.Slot); index++)
        {
            machine.Owed.Add((send.Number, $"deploy{index}"));
        }
    }

    public string? Claim(FileMachine machine, UserEvent userEvent)
    {
        FileSend send = SendOf(userEvent);
        _claims.Add((machine.Slot, send.Number));
        return send.Selects(machine.Slot) ? null : $"it claims the files of {send}, which must not run here";
    }

    public string? Write(FileMachine machine, ByteString id) =>
        machine.Disk.Size > machine.StoreSize + 4096 ? $"it stores {machine.Disk.Size} bytes"
        : machine.Uploaded.Contains(id) || Sends.Exists(send => send.Files.Id == id && _claims.Contains((machine.Slot, send.Number))) ? null
        : "it fetches files for which no handler waits";

    public string? Begin(FileMachine machine, HandlerInvocation invocation)
    {
        if (invocation.Event is not UserEvent { Payload.Length: > 0 } userEvent)
        {
            Pinged.Add(machine.Slot);
            return null;
        }

        FileSend send = SendOf(userEvent);
        return send.IsFetchOnly || !send.Selects(machine.Slot) ? $"a handler runs for {send}"
            : invocation.FilePath != send.Files.Contents[0].Name ? $"a handler gets the path '{invocation.FilePath}' for {send}"
            : machine.Disk.HasWhole(send.Files, mustBeSynced: true) ? null
            : $"a handler runs without the synced files of {send}";
    }

    public string? End(FileMachine machine, HandlerInvocation invocation, string command, RunOutcome outcome, bool isOver, Instant begunAt)
    {
        if (invocation.Event is not UserEvent { Payload.Length: > 0 } userEvent)
        {
            return null;
        }

        FileSend send = SendOf(userEvent);
        _ = isOver && machine.Owed.Remove((send.Number, command));
        machine.Succeeded.AddRange(outcome.IsSuccess ? [send.Number] : []);
        (string sight, bool isRight) = outcome.Failure switch
        {
            null => (send.IsFetchOnly ? "prefetch" : $"{send.Name} succeeded", !send.IsFetchOnly || machine.Disk.HasWhole(send.Files) || machine.AltersFiles),
            HandlerFailure => ("handler failed", true),
            _ when outcome.IsInterrupted => ("run interrupted", true),
            ['r', 'e', 'f', ..] => ("signature refused", send.IsForged),
            ['s', 'k', 'i', 'p', ..] => ("deploy skipped", IsReplaced(machine, send)),
            ['n', 'o', ' ', 'l', ..] => ("files lost", !cluster.Agents.Any(other => other.Machine != machine && Keeps(other, send, begunAt))),
            string text when text.EndsWith("file_store_size", StringComparison.Ordinal) => ("store full", IsCrowded(machine, send)),
            _ => ("disk full", begunAt <= machine.DiskFullUntil),
        };
        cluster.See(sight);
        cluster.See("silent source named", outcome.Failure?.EndsWith("does not answer over TCP", StringComparison.Ordinal) == true);
        int claimCount = machine.ClaimCounts.GetValueOrDefault((send.Number, command));
        return !isRight ? $"{send} ends with '{outcome.Failure}'"
            : send is { Name: FileSend.Deploy, IsForged: false } && invocation.Attempt > claimCount
                ? $"{send} has attempt {invocation.Attempt} after {claimCount} fetches that ended"
            : null;
    }

    private bool IsReplaced(FileMachine machine, FileSend send) => send.Coalesces && Sends.Exists(other =>
        other != send && other is { Coalesces: true, IsFetchOnly: false } && other.Name == send.Name && other.Selects(machine.Slot)
        && other.Nodes.SequenceEqual(send.Nodes));

    // The member has had all files, and has been within reach, since before the fetch.
    private bool Keeps(FileAgent member, FileSend send, Instant since) =>
        member.Machine is { Disk.Garbles: false, AltersFiles: false } && member.Machine.Disk.HasWhole(send.Files)
        && member.Machine.SealedAt.GetValueOrDefault(send.Files.Id, Instant.Never) <= since
        && Instant.Max(member.StartedAt, cluster.CutUntil) + _settling <= Now;

    // Uploads, jobs and the events of other handlers keep their files.
    private bool IsCrowded(FileMachine machine, FileSend send) => machine.StoreSize < Sends
        .Where(other => other == send || machine.Uploaded.Contains(other.Files.Id) || (machine.Disk.Has(other.Files.Id)
            && (other.Name == FileSend.Job || machine.Owed.Any(run => run.Send == other.Number))))
        .Select(static other => other.Files).Distinct().Sum(static files => files.Manifest.Size + 16384);
}
