using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Deploys.Runs;
using Serf.Primitives;

namespace Serf.Deploys.Records;

/// <summary>
/// Owns the directories that the commands of deploys have left, at most one for each name. A check may need what its
/// command has unpacked, so each stays while its check may be repeated
/// (<c>docs/protocol/run.md#working-directories</c>). On the handler thread.
/// </summary>
/// <param name="processes">Null if the host starts no commands.</param>
/// <param name="runOf">See <see cref="RunRecorder.KeptRunOf"/>.</param>
internal sealed class DeployDirectories(ICommandHost? processes, Func<ByteString, RecordedRun?> runOf)
{
    private readonly List<Entry> _entries = [];

    /// <summary>Returns what the table of kept events has for a name; null for nothing.</summary>
    public Func<ByteString, KeptName?> FindName { get; set; } = static _ => null;

    public int Count => _entries.Count;

    /// <param name="command">The run that has ended.</param>
    public void TakeOver(HandlerInvocation command)
    {
        Entry entry = new(command);
        Remove(other => other.Key == entry.Key);
        _entries.Add(entry);
        processes!.KeepDirectory(entry.Path);
    }

    /// <returns>The command that has installed this version; null if its directory is gone.</returns>
    public HandlerInvocation? Find(UserEvent version)
    {
        Entry? entry = _entries.Find(one => one.Key == RecordProbe.KeyOf(version) && one.IsOf(version));
        return entry is not null && processes!.HasDirectory(entry.Path) ? entry.Command : null;
    }

    /// <summary>A check of this version has its verdict.</summary>
    public void OnChecked(UserEvent version)
    {
        if (Find(version) is { } command)
        {
            processes!.KeepDirectory(command.Directory!);
        }
    }

    /// <summary>The node is about to fetch or copy the files of a deploy. Those that they replace give way.</summary>
    public void MakeRoomFor(UserEvent deploy)
    {
        ByteString key = RecordProbe.KeyOf(deploy);
        if (deploy.Files is { } files && runOf(key) is not { State: RecordState.Unchecked })
        {
            Remove(entry => entry.Key == key && entry.Deploy.Files?.Id != files.Id);
        }
    }

    public void RemoveUnneeded()
    {
        if (_entries.Count > 0)
        {
            Remove(entry => !IsNeeded(entry));
        }
    }

    public void RemoveAll() => Remove(static _ => true);

    private bool IsNeeded(Entry entry)
    {
        // Another command has replaced it.
        if (runOf(entry.Key) is not { State: not RecordState.Running, Batch: { } last } run || !entry.IsOf(last))
        {
            return false;
        }

        if (run.State == RecordState.Unchecked)
        {
            return true;
        }

        // A later rollout is kept, or the name is deleted.
        ulong keptSerial = FindName(last.Name)?.Latest ?? 0;
        if (keptSerial > last.Keep!.Serial)
        {
            return false;
        }

        // These versions are kept in spite of the failure, so the node tries the check again. Any other must leave the
        // room to its rollback.
        if (run is { State: RecordState.Failed, HasStarted: true })
        {
            return run.HasFailedCheck && (last.Role.IsCatchUp || last.Details!.IsRollback);
        }

        // Until the version is kept, a pause may end, or somebody may finish the trial or resume the rollout.
        return keptSerial < last.Keep!.Serial;
    }

    private void Remove(Predicate<Entry> isMeant)
    {
        foreach (Entry entry in _entries.FindAll(isMeant))
        {
            _entries.Remove(entry);
            processes!.RemoveDirectory(entry.Path);
        }
    }

    private sealed class Entry(HandlerInvocation command)
    {
        public HandlerInvocation Command => command;

        public UserEvent Deploy => (UserEvent)command.Event;

        public ByteString Key { get; } = RecordProbe.KeyOf((UserEvent)command.Event);

        public string Path => command.Directory!;

        public bool IsOf(UserEvent version) =>
            version == Deploy || ContentHash.OfVersion(version) == ContentHash.OfVersion(Deploy);
    }
}
