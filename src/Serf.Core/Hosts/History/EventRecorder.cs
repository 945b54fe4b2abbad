using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Hosts.History;

/// <summary>Clients that follow events as they happen, such as those of the HTTP port.</summary>
internal interface IEventFeeds
{
    void Publish(UserEvent userEvent, ulong position);

    void Publish(SerfEventKind kind, MemberInfo member);

    /// <summary>A run or a job has ended.</summary>
    void Publish(HistoryEntry run);
}

/// <summary>
/// Writes what happens on an agent to its log and its history, and passes it to those who follow. Node thread only.
/// </summary>
internal sealed class EventRecorder(NodeHost host, IPastEvents past, SignatureGate gate)
{
    private readonly TagChanges _tagChanges = new();
    private volatile IEventFeeds? _feeds;
    private ByteString _describedName;
    private string _description = "";

    public IPastEvents Past => past;

    public HistorySubscriptions Readers { get; } = new(past, host.Platform, gate);

    public QueryHistory Queries => field ??= new(host.Log, Record);

    /// <summary>Null until the HTTP port is open.</summary>
    public IEventFeeds? Feeds { get => _feeds; set => _feeds = value; }

    /// <summary>A client may be waiting for new entries. Any thread.</summary>
    public bool IsFollowed => Readers.IsFollowed || _feeds is not null;

    /// <summary>User events since the start.</summary>
    public long EventCount { get; private set; }

    public void LogDelivery(SerfEvent serfEvent) =>
        host.Log.Write(serfEvent is UserEvent userEvent ? LevelOf(userEvent) : LogLevel.Info, Describe(serfEvent));

    public void RecordDelivery(SerfEvent serfEvent, int runCount)
    {
        switch (serfEvent)
        {
            case QueryEvent query:
                Queries.Begin(query, runCount, host.WallTime, host.Now);
                break;
            case UserEvent user:
                RecordEvent(user);
                break;
            case MemberEvent changed:
                foreach (MemberInfo member in changed.Members)
                {
                    string detail = _tagChanges.Record(changed.Kind, member);
                    Record(new(host.WallTime, changed.Kind.Label(), member.Name.ToString(), Detail: detail));
                }

                break;
        }
    }

    public void RecordEvent(UserEvent userEvent)
    {
        if (userEvent.Admission is { Signer: { } signer, Rejection: null })
        {
            host.Log.Write(
                LevelOf(userEvent), $"agent: Event {userEvent.Name} {userEvent.Id} is signed by {signer.Name}");
        }

        EventCount++;
        long now = host.WallTime;
        ulong position = past.Add(userEvent, now);
        if (Readers.IsFollowed)
        {
            Readers.Follow(HistoryEntry.Of(userEvent, now));
        }

        Feeds?.Publish(userEvent, position);
    }

    /// <inheritdoc cref="IEventFeeds.Publish(HistoryEntry)"/>
    public void RecordEnd(HistoryEntry entry)
    {
        Record(entry);
        Feeds?.Publish(entry);
    }

    /// <summary>Records a closing event in this node's history, and sends it to nobody.</summary>
    public EventId RecordClosing(ByteString wireName, byte[]? payload)
    {
        UserEvent closing = new(0, wireName, payload, coalesce: false) { Sender = host.Node.Name };
        closing.Admission = gate.IdentifyClosing(closing);
        long now = host.WallTime;
        past.AddClosing(closing, now);
        Readers.Follow(HistoryEntry.Of(closing, now));
        return closing.Id;
    }

    public void Audit(HistoryEntry entry)
    {
        host.Log.Write(LogLevel.Info, $"agent: Audit: {entry.Kind} {entry.Name}: {entry.Detail}");
        Record(entry);
    }

    private void Record(HistoryEntry entry)
    {
        past.Add(entry);
        Readers.Follow(entry);
    }

    // A line for each job on every node would flood the log. The history has the jobs and their signers.
    private LogLevel LevelOf(UserEvent userEvent)
    {
        // A sender without an event store leaves the class open.
        bool isJob = userEvent.Origin.Class == EventClass.Job
            || (userEvent is { Origin.Class: EventClass.Unknown, Role: EventRole.Plain }
                && host.Node.Jobs.Queues.IsQueue(userEvent.Name));
        return isJob ? LogLevel.Debug : LogLevel.Info;
    }

    // Events in a burst usually share a name. The text is then built once.
    private string Describe(SerfEvent serfEvent)
    {
        const string Text = "agent: Received event: ";
        if (serfEvent is not UserEvent user)
        {
            return Text + serfEvent;
        }

        if (_describedName != user.Name || _description.Length == 0)
        {
            _describedName = user.Name;
            _description = Text + serfEvent;
        }

        return _description;
    }
}
