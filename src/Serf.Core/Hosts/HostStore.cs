using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Pipeline;
using Serf.Hosts.History;
using Serf.Once;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// The event store of an agent, with the history and the results in it. The derived class has the thread that waits
/// for its disk.
/// </summary>
internal abstract class HostStore(EventStore events) : IPastEvents, IStoredResults, IStoreRunner
{
    /// <summary>Used only by the store's thread, once that runs.</summary>
    public EventStore Events => events;

    /// <summary>Null if the agent does not vote.</summary>
    public virtual VoteStore? Votes => null;

    /// <inheritdoc/>
    public abstract void Run(StoreWork work);

    /// <summary>The node has written the event before it delivers it.</summary>
    public ulong Add(UserEvent userEvent, long now)
    {
        if (userEvent.Signature is not null)
        {
            RecordSigner(userEvent);
        }

        return userEvent.Position;
    }

    public void AddClosing(UserEvent closing, long now)
    {
        Record(record => EventRecord.Write(closing, now, record, StoreRecord.ClosingKind));
        _ = Add(closing, now);
    }

    public void Add(HistoryEntry entry)
    {
        // Runs are written with their output, by the other method. The node writes completions itself.
        if (entry.IsOfQuery || (!entry.IsOfRun && entry.Kind != HistoryEntry.Done))
        {
            Record(entry);
        }
    }

    /// <summary>Writes the result of a handler after the last event. Any thread.</summary>
    public void Add(EventId id, HandlerResult result) => Record(record => AuxiliaryRecords.Write(id, result, record));

    public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read) =>
        ((IStoreRunner)this).ReadFrom(position, read);

    public void FindLast(int count, Action<ulong> found) => Run((store, _) =>
    {
        ulong position = store.End - Math.Min(store.End - store.Start, (ulong)count);
        return _ => found(position);
    });

    public void FindLastOfNames(ulong from, int count, int nameCount, Action<List<ulong>, ulong> found) =>
        Run((store, _) =>
        {
            List<ulong> positions = store.FindLastOfNames(from, count, nameCount);
            ulong end = store.End;
            return _ => found(positions, end);
        });

    public void FindPosition(EventId id, Action<ulong?> found) =>
        FindRuns(id, (userEvent, _) => found(userEvent?.Position));

    public void FindEvent(EventId id, Action<UserEvent?> found) => FindRuns(id, (userEvent, _) => found(userEvent));

    public virtual void FindRuns(EventId id, Action<UserEvent?, List<HandlerResult>> found) => Run((store, _) =>
    {
        List<HandlerResult> results = [];
        UserEvent? userEvent = store.Find(id, results);
        return _ => found(userEvent, results);
    });

    public void FindVersions(EventVersions versions, Action done) => Run((store, _) =>
    {
        versions.RunHere = store.FindNewerRun(versions.Retried, versions.Add);
        return _ => done();
    });

    public void ReadHistory(
        HistoryCursor place, HistoryFilter filter, Action<List<HistoryEntry>?, HistoryCursor> read) =>
        Run((store, _) =>
        {
            List<HistoryEntry> entries = [];
            HistoryCursor next = place;
            bool isThere = store.ReadNext(ref next, filter, entries);
            return _ => read(isThere ? entries : null, next);
        });

    /// <summary>Does work that waits for the disk, when the events so far have reached it.</summary>
    public void Run(Action work) => Run((store, wallTime) =>
    {
        _ = store.Sync();
        work();
        return null;
    });

    /// <summary>Writes a record after the last event. On a full disk it is lost. Any thread.</summary>
    protected virtual void Record(Action<ByteBuffer> write) => Run((store, wallTime) =>
    {
        using ByteBuffer record = new();
        write(record);
        _ = store.AddNotes(record.Written);
        return null;
    });

    // A method of its own, so that the other entries allocate no closure.
    private void Record(HistoryEntry entry) => Record(record => AuxiliaryRecords.Write(entry, record));

    private void RecordSigner(UserEvent signed) =>
        Record(record => AuxiliaryRecords.WriteSigner(signed.Id, signed.Admission?.Signer?.Name ?? "", record));
}
