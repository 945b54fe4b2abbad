using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Threading;
using Serf.Agent.Files;
using Serf.Agent.Handlers;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Agent;

/// <summary>
/// The working directories of commands, and the record of each running one for the next agent
/// (<c>docs/protocol/run.md#working-directories</c>). Handler thread only; copying and removing happen on another.
/// </summary>
/// <param name="path">The directory <c>commands</c> in the event store, as an absolute path.</param>
/// <param name="post">Does work on the handler thread.</param>
internal sealed class CommandDirectories(string path, Action<Action> post)
{
    private const string RecordSuffix = ".process";
    private const string Magic = "serf-command 1";
    private const uint OwnerOnly = 0b111_000_000;
    private const uint OpenToAll = 0b111_101_101;
    private const int BlockSize = 64 * 1024;

    private readonly DiskWorker _disk = new("commands");

    public string StorePath => Path.GetDirectoryName(path)!;

    /// <summary>
    /// Ends the commands that an earlier agent has left running, in case its <see cref="CommandGuard"/> has not, and
    /// removes their directories. Before the handler thread starts.
    /// </summary>
    /// <param name="onInterrupted">Receives the ID and the text of each such command.</param>
    public void CleanUp(string nodeName, Action<EventId, string> onInterrupted)
    {
        List<string> names = [];
        _ = Libc.ListDirectory(path, names);
        List<(int Process, ulong Start)> orphans = [];
        foreach (string name in names.FindAll(static name => name.EndsWith(RecordSuffix, StringComparison.Ordinal)))
        {
            if (ReadRecord($"{path}/{name}").Split('\n', 4) is [Magic, { } process, { } start, { } command]
                && EventId.TryParse(name.AsSpan()[..^RecordSuffix.Length], out EventId id)
                && int.TryParse(process, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
                && ulong.TryParse(start, NumberStyles.None, CultureInfo.InvariantCulture, out ulong ticks))
            {
                // Before 1.21, a command could run before its process was recorded.
                int found = number != 0 ? 0
                    : ProcessTable.FindSession([$"SERF_EVENT_ID={id}", $"SERF_SELF_NAME={nodeName}"]);
                orphans.Add(found == 0 ? (number, ticks) : (found, ProcessTable.StartOf(found)));

                // A try of a check has no Lamport time, and no result of its own.
                if (id.Time != 0)
                {
                    onInterrupted(id, command);
                }
            }

            Libc.RemoveFile($"{path}/{name}");
        }

        // The ID of a group is not reused while the group has a member, nor within the grace period.
        orphans.RemoveAll(static one =>
            one.Process <= 1 || one.Process == Libc.SessionOf(0) || one.Start == 0
            || ProcessTable.StartOf(one.Process) != one.Start);
        List<RunProcesses> runs = orphans.ConvertAll(static one => new RunProcesses(one.Process, isSession: true));
        runs.ForEach(static run => run.Signal(output: -1, Libc.SignalTerminate));
        if (names.Count > 0)
        {
            _disk.Run(() =>
            {
                Thread.Sleep(orphans.Count > 0 ? (int)HandlerProcess.GraceMillisecondsDefault : 0);
                runs.ForEach(static run => run.Signal(output: -1, Libc.SignalKill));
                names.ForEach(name => DirectoryTree.Remove($"{path}/{name}"));
            });
        }
    }

    /// <inheritdoc cref="Cluster.Handlers.IRunDirectories.MakeDirectory"/>
    public void Make(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted)
    {
        string directory = $"{path}/{id}";
        _ = Libc.MakeDirectory(path, OwnerOnly);
        int error = Libc.MakeDirectory(directory, OwnerOnly);

        // Below a private parent, other users reach it only as the working directory that the command gives them.
        if (error == 0 && Libc.SetMode(path, OwnerOnly) == 0)
        {
            error = Libc.SetMode(directory, OpenToAll);
        }

        if (error != 0 || files.Count == 0)
        {
            onCompleted(directory, error == 0 ? null : $"cannot make the working directory: {Errno.Text(error)}");
            return;
        }

        // A link would let the command change the node's verified copy, and the store change what was installed.
        _disk.Run(() =>
        {
            string? failure = null;
            files.ForEach(file => failure ??= Copy(file, $"{directory}/{Path.GetFileName(file.Path)}"));
            post(() => onCompleted(directory, failure));
        });
    }

    /// <summary>Without the record, a later agent cannot end the command.</summary>
    /// <param name="process">0 just before the start. The later record is longer, and overwrites this one.</param>
    public static void Record(string directory, int process, string command)
    {
        int file = Libc.OpenFile(directory + RecordSuffix, Libc.OpenWriteOnly | Libc.OpenCreate, 0b110_000_000);
        _ = Libc.WriteAt(file, 0, ByteText.ToBytes($"{Magic}\n{process}\n{ProcessTable.StartOf(process)}\n{command}"));
        Descriptors.Close(ref file);
    }

    /// <summary>The name under which a check in this directory is recorded. It has the Lamport time 0.</summary>
    public static string OfCheck(string directory) =>
        $"{directory[..directory.LastIndexOf('/')]}/0{directory[directory.LastIndexOf('-')..]}";

    public static void RemoveRecords(string directory)
    {
        Libc.RemoveFile(directory + RecordSuffix);
        Libc.RemoveFile(OfCheck(directory) + RecordSuffix);
    }

    public void Remove(string directory)
    {
        RemoveRecords(directory);
        if (Libc.RemoveDirectory(directory) is not (0 or Libc.ErrorNotFound))
        {
            _disk.Run(() => DirectoryTree.Remove(directory));
        }
    }

    private static string ReadRecord(string path)
    {
        byte[] bytes = new byte[2 * Limits.UserEventSizeMax];
        int file = Libc.OpenFile(path, Libc.OpenReadOnly | Libc.OpenNonBlocking);
        _ = Libc.ReadAt(file, 0, bytes, out int count);
        Descriptors.Close(ref file);
        return ByteText.FromBytes(bytes.AsSpan(0, count));
    }

    /// <returns>Null, or the error.</returns>
    private static string? Copy(GrantedFile from, string to)
    {
        byte[] block = new byte[BlockSize];
        int source = Libc.OpenFile(from.Path, Libc.OpenReadOnly | Libc.OpenNonBlocking);
        int count = 0;
        int error = source < 0 ? -source : Libc.ReadAt(source, 0, block, out count);
        uint mode = FileModes.ForCommand(from.Mode, block.AsSpan(0, count));
        int target = Libc.OpenFile(to, Libc.OpenWriteOnly | Libc.OpenCreate, mode);

        // Without a mode from the sender, the agent's umask is all that protects a secret.
        if (target >= 0 && from.Mode is not null)
        {
            Libc.SetMode(target, mode);
        }

        error = error == 0 && target < 0 ? -target : error;
        for (long offset = 0; error == 0 && count > 0;)
        {
            error = Libc.WriteAt(target, offset, block.AsSpan(0, count));
            offset += count;
            error = error != 0 ? error : Libc.ReadAt(source, offset, block, out count);
        }

        Descriptors.Close(ref source);
        Descriptors.Close(ref target);
        return error == 0 ? null : $"cannot copy {VisibleText.Of(Path.GetFileName(to))}: {Errno.Text(error)}";
    }
}
