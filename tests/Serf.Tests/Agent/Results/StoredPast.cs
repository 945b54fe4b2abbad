using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Store;
using Serf.Cluster.Store.Format;
using Serf.Cluster.Store.Repair;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Simulation.Stores;
using Xunit;

namespace Serf.Tests.Agent.Results;

/// <summary>An event store in memory that counts what it reads. Its clock advances with each entry.</summary>
internal sealed class StoredPast : IPastEvents, ILog
{
    private readonly MemoryDirectory _directory = new();
    private readonly Random _random = new(1);

    public StoredPast() => Store = Open();

    public EventStore Store { get; private set; }

    public long Now { get; private set; } = 1_800_000_000_000;

    /// <summary>Bytes that were read from the files.</summary>
    public long ReadSize => _directory.ReadSize;

    public static uint HashOf(string node) => EventOrigin.HashOf(Encoding.UTF8.GetBytes(node));

    public void Restart() => Store = Open();

    public UserEvent Send(string name, string sender, string payload = "", EventClass kind = EventClass.Handled)
    {
        UserEvent sent = new(Store.TimeMax + 1, ByteString.FromText(name), Encoding.UTF8.GetBytes(payload), false)
        {
            Origin = new EventOrigin(HashOf(sender), Now, 0, 0) { Class = kind },
            Sender = ByteString.FromText(sender),
        };
        Assert.Null(Store.Append([sent], ++Now));
        return sent;
    }

    public void End(UserEvent job, string worker) => Note(output =>
        AuxiliaryRecords.Write(new JobCompletion(job.Id, JobOutcome.Ok, HashOf(worker), ++Now), false, output));

    public void Run(UserEvent userEvent) => Note(output =>
        AuxiliaryRecords.Write(userEvent.Id, new HandlerResult("sh", 1, "", TimeSpan.Zero, ++Now, [], true), output));

    /// <summary>Jobs of the queue "mail" from "web", which "worker" ends. Their payloads cannot be packed.</summary>
    public void RunJobs(int count)
    {
        for (int number = 0; number < count; number++)
        {
            End(Send("mail", "web", _random.GetHexString(200), EventClass.Job), "worker");
        }

        while (Store.Tidy(Now))
        {
        }
    }

    public void Add(HistoryEntry entry) => Note(output => AuxiliaryRecords.Write(entry with { At = ++Now }, output));

    public void Read(ulong position, Action<IReadOnlyList<UserEvent>, ulong, ulong> read)
    {
        List<UserEvent> events = [];
        Store.Read(ref position, events);
        read(events, position, 0);
    }

    public void FindLastOfNames(ulong from, int count, int nameCount, Action<List<ulong>, ulong> found) =>
        found(Store.FindLastOfNames(from, count, nameCount), Store.End);

    public void ReadHistory(HistoryCursor place, HistoryFilter filter, Action<List<HistoryEntry>?, HistoryCursor> read)
    {
        List<HistoryEntry> entries = [];
        bool isThere = Store.ReadNext(ref place, filter, entries);
        read(isThere ? entries : null, place);
    }

    ulong IPastEvents.Add(UserEvent userEvent, long now) => throw new NotSupportedException();

    void IPastEvents.AddClosing(UserEvent closing, long now) => throw new NotSupportedException();

    void IPastEvents.FindLast(int count, Action<ulong> found) => throw new NotSupportedException();

    void IPastEvents.FindPosition(EventId id, Action<ulong?> found) => throw new NotSupportedException();

    void ILog.Write(LogLevel level, string text) => Assert.Fail(text);

    private EventStore Open() =>
        StoreLoader.Open(_directory, new StoreOptions { Node = ByteString.FromText("own"), SegmentSize = 512 * 1024 }, this);

    private void Note(Action<ByteBuffer> write)
    {
        using ByteBuffer record = new();
        write(record);
        Assert.Null(Store.AddNotes(record.Written));
    }
}
