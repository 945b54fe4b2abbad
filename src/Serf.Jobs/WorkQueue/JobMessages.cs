using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Signing;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Jobs.WorkQueue;

/// <summary>An update of one job. It has either a completion or a state.</summary>
internal readonly record struct JobUpdate(EventId Id, JobCompletion? Completion, JobState? State)
{
    private const int CompletionSizeMax = 24;

    /// <summary>About the bytes that it takes in a message.</summary>
    internal int Size => CompletionSizeMax + (State?.SizeMax ?? 0);
}

/// <summary>Completions and job states.</summary>
/// <param name="Token">Echoed in the ack; 0 if none is wanted.</param>
internal sealed record JobUpdates(ulong Token, List<JobUpdate> Updates) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobUpdates;

    internal static JobUpdates Read(ref VarintReader parts)
    {
        JobUpdates message = new(parts.Number(), new(CountIn(parts, UpdateSizeMin)));
        while (parts.HasItem(message.Updates.Count < LeaseRequest.JobsPerMessageMax))
        {
            EventId id = JobCompletion.ReadId(ref parts);
            message.Updates.Add(parts.Number(1) == 0
                ? new JobUpdate(id, JobCompletion.ReadEnd(id, ref parts), null)
                : new JobUpdate(id, null, JobState.Read(ref parts)));
        }

        return message;
    }

    /// <summary>Without these, the jobs of a worker before 2.0 would run again when it is removed.</summary>
    internal static JobUpdates ReadOldCompletions(ref VarintReader parts) => new(
        parts.Number(),
        parts.List(static (ref VarintReader item) => JobCompletion.Read(ref item), LeaseRequest.JobsPerMessageMax)
            .ConvertAll(static completion => new JobUpdate(completion.Id, completion, null)));

    private protected override void WriteBody(ByteBuffer output) => WriteUpdates(output);

    internal void WriteUpdates(ByteBuffer output)
    {
        Varint.Write(Token, output);
        foreach (JobUpdate update in Updates)
        {
            JobCompletion.WriteId(update.Id, output);
            output.WriteByte(update.Completion is null ? (byte)1 : (byte)0);
            update.Completion?.WriteEnd(output);
            update.State?.Write(output);
        }
    }
}

/// <summary>Asks a member to pass updates to all others. The ack says that all have them.</summary>
/// <param name="MemberSum">See <see cref="Swim.Gossip.Tree.BroadcastTree.MemberSum"/>.</param>
internal sealed record RelayRequest(uint MemberSum, JobUpdates Updates) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobRelay;

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.WriteFixed(MemberSum, sizeof(uint), output);
        Updates.WriteUpdates(output);
    }
}

/// <summary>The facts about a node in its <see cref="JobHello"/>.</summary>
[Flags]
internal enum HelloTraits
{
    None = 0,

    /// <summary>The message answers a hello, and gets no answer.</summary>
    Reply = 1,

    HasStore = 2,

    /// <summary>A handler of the node receives user events of any name.</summary>
    HandlesAll = 4,

    /// <summary>The node takes no jobs, on request.</summary>
    Draining = 8,

    /// <summary>The agent is about to exit.</summary>
    Stopping = 16,

    /// <summary>The node knows all that the cluster has done before its last restart.</summary>
    Current = 32,

    /// <summary>The node asks the receiver to fetch its table now.</summary>
    HandsOver = 64,

    /// <summary>The agent holds no job, and all members have its updates. Claims need not ask it.</summary>
    Stopped = 128,

    /// <summary>The node has no event store, but stores the votes of <c>serf once</c>.</summary>
    HasOnlyVotes = 256,

    // Release 2.0 always sets 512, so that must get no other meaning.

    /// <summary>The node waits for the workers from before its restart, unless it is <see cref="Current"/>.</summary>
    MissesWorkers = 1024,

    /// <summary>The hello has <see cref="JobHello.Waiting"/>.</summary>
    HasWaiting = 2048,

    /// <summary>The node asks for the receiver's signers, which its tag does not tell.</summary>
    WantsSigners = 4096,

    /// <summary>The hello has <see cref="JobHello.Signers"/>.</summary>
    HasSigners = 8192,

    /// <summary>Each worker's entry has its <see cref="WorkerEntry.Trouble"/> and its failure.</summary>
    HasTroubles = 16384,

    /// <summary>The hello has <see cref="JobHello.Shared"/>.</summary>
    HasShared = 32768,

    /// <summary>The hello has <see cref="JobHello.Timeouts"/>.</summary>
    HasTimeouts = 65536,
}

/// <summary>The time after which a node's handler for a queue is ended.</summary>
/// <param name="Queue">The hash of its name.</param>
internal readonly record struct QueueTimeout(uint Queue, uint Seconds);

/// <summary>A queue for which a node has a <c>one:</c> handler.</summary>
/// <param name="IsSilent">It backs off because a client that runs its jobs does not answer.</param>
internal readonly record struct WorkerEntry(QueueEntry Queue, bool IsBackingOff, bool IsSilent = false)
{
    /// <summary>The worst one among the node's handlers for the queue.</summary>
    public HandlerTrouble Trouble { get; init; }

    /// <summary>Why the handler is <see cref="HandlerTrouble.Restarting"/>; otherwise empty.</summary>
    public ByteString Failure { get; init; }
}

/// <summary>Tells a member about this node's handlers, and whether their tables differ.</summary>
/// <param name="Session">Differs after each start of the agent.</param>
/// <param name="Version">Rises when the traits or the handlers change.</param>
/// <param name="Seen">The <see cref="Stamp"/> of the receiver's latest hello; 0 for none.</param>
/// <param name="Sum">See <see cref="JobTable.Sum"/>.</param>
/// <param name="Handled">The hashes of the names in its <c>user:NAME</c> handlers.</param>
internal sealed record JobHello(
    ulong Session, ulong Version, ulong Seen, HelloTraits Traits, ulong Sum,
    List<uint> Handled, List<WorkerEntry> Queues) : JobMessage
{
    /// <summary>
    /// Names in the job table, and names for which a sender lets free nodes wait. Clients can invent
    /// any number.
    /// </summary>
    public const int JobNameCountMax = 1024;

    private const byte NoWorker = 2;
    private const byte SilentWorker = 3;
    private const byte NoWorkerWithTimes = 4;

    /// <summary>The last names whose entries have changed on the node, out of the order of events.</summary>
    public List<QueueEntry> Changed { get; init; } = [];

    /// <summary>The withdrawn times of those <see cref="Changed"/> names that have any.</summary>
    public List<(ByteString Name, WithdrawnTimes Times)> Withdrawn { get; init; } = [];

    /// <summary>See <see cref="JobTable.Room"/>.</summary>
    public long Room { get; init; }

    /// <summary>
    /// The node has these handlers from this Lamport time on, so they may have missed earlier events. 0 if the node
    /// does not tell, and the highest value if it does not know the clock of the cluster yet.
    /// </summary>
    public ulong HandledFrom { get; init; }

    /// <summary>Those of <see cref="QueueCondition.StallTime"/> or more.</summary>
    public List<QueueTimeout> Timeouts { get; init; } = [];

    /// <summary>The node's events that wait for a first worker.</summary>
    public WaitingSummary Waiting { get; init; }

    /// <summary>Only to a member that has asked for it.</summary>
    public SignerTable Signers { get; init; }

    /// <summary>The hashes of the queues for which the node has different commands.</summary>
    public List<uint> Shared { get; init; } = [];

    public ulong Stamp => Session + Version;

    internal override SerfMessageType Type => SerfMessageType.JobHello;

    public bool Has(HelloTraits any) => (Traits & any) != 0;

    /// <param name="name">The hash of an event's name.</param>
    public bool Handles(uint name) => Has(HelloTraits.HandlesAll) || Handled.Contains(name);

    /// <returns>Null unless the node has a <c>one:</c> handler for the name.</returns>
    public WorkerEntry? Find(ByteString name) =>
        Queues.FindIndex(one => one.Queue.Name == name) is >= 0 and int index ? Queues[index] : null;

    internal static JobHello Read(ref VarintReader parts)
    {
        JobHello hello = new(
            parts.Number(), parts.Number(), parts.Number(), (HelloTraits)parts.Number(int.MaxValue),
            parts.Fixed(sizeof(ulong)), [], [])
        {
            HandledFrom = parts.Fixed(sizeof(ulong)),
            Room = (long)parts.Number(uint.MaxValue),
        };

        if (hello.Has(HelloTraits.HasWaiting))
        {
            hello = hello with { Waiting = new WaitingSummary(parts.Number(), parts.Number()) };
        }

        for (ulong count = hello.Has(HelloTraits.HasTimeouts) ? parts.Number(JobNameCountMax) : 0; count > 0; count--)
        {
            hello.Timeouts.Add(new((uint)parts.Fixed(sizeof(uint)), (uint)parts.Number(uint.MaxValue)));
        }

        if (hello.Has(HelloTraits.HasSigners))
        {
            hello = hello with { Signers = SignerTable.Read(ref parts) };
        }

        if (hello.Has(HelloTraits.HasShared))
        {
            ReadHashes(ref parts, hello.Shared);
        }

        ReadHashes(ref parts, hello.Handled);

        int size = parts.Rest.Length;
        while (parts.HasItem(hello.Queues.Count < JobNameCountMax && size - parts.Rest.Length < Limits.StorePieceSize))
        {
            QueueEntry queue = QueueEntry.Read(ref parts);
            ulong role = parts.Number(NoWorkerWithTimes);
            if (role == NoWorkerWithTimes)
            {
                hello.Changed.Add(queue);
                hello.Withdrawn.Add((queue.Name, WithdrawnTimes.Read(ref parts)));
            }
            else if (role == NoWorker)
            {
                hello.Changed.Add(queue);
            }
            else
            {
                WorkerEntry worker = new(queue, IsBackingOff: role != 0, IsSilent: role == SilentWorker);
                if (hello.Has(HelloTraits.HasTroubles))
                {
                    worker = worker with
                    {
                        Trouble = (HandlerTrouble)parts.Number((ulong)HandlerTrouble.Restarting),
                        Failure = JobState.Shorten(parts.Text()),
                    };
                }

                hello.Queues.Add(worker);
            }
        }

        return hello;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Session, output);
        Varint.Write(Version, output);
        Varint.Write(Seen, output);
        Varint.Write((ulong)Traits, output);
        Varint.WriteFixed(Sum, sizeof(ulong), output);
        Varint.WriteFixed(HandledFrom, sizeof(ulong), output);
        Varint.Write((ulong)Room, output);
        if (Has(HelloTraits.HasWaiting))
        {
            Varint.Write(Waiting.Count, output);
            Varint.Write(Waiting.FirstTime, output);
        }

        if (Has(HelloTraits.HasTimeouts))
        {
            Varint.Write((ulong)Timeouts.Count, output);
            foreach (QueueTimeout timeout in Timeouts)
            {
                Varint.WriteFixed(timeout.Queue, sizeof(uint), output);
                Varint.Write(timeout.Seconds, output);
            }
        }

        if (Has(HelloTraits.HasSigners))
        {
            Signers.Write(output);
        }

        if (Has(HelloTraits.HasShared))
        {
            WriteHashes(Shared, output);
        }

        WriteHashes(Handled, output);
        foreach (WorkerEntry worker in Queues)
        {
            worker.Queue.Write(output);
            byte role = worker.IsBackingOff ? (byte)1 : (byte)0;
            output.WriteByte(worker.IsSilent ? SilentWorker : role);
            if (Has(HelloTraits.HasTroubles))
            {
                output.WriteByte((byte)worker.Trouble);
                Varint.WriteText(worker.Failure.Span, output);
            }
        }

        foreach (QueueEntry queue in Changed)
        {
            queue.Write(output);
            WithdrawnTimes? times = Withdrawn.Find(one => one.Name == queue.Name).Times;
            output.WriteByte(times is null ? NoWorker : NoWorkerWithTimes);
            times?.Write(output);
        }
    }

    private static void ReadHashes(ref VarintReader parts, List<uint> hashes)
    {
        for (ulong count = parts.Number(JobNameCountMax); count > 0; count--)
        {
            hashes.Add((uint)parts.Fixed(sizeof(uint)));
        }
    }

    private static void WriteHashes(List<uint> hashes, ByteBuffer output)
    {
        Varint.Write((ulong)hashes.Count, output);
        hashes.ForEach(name => Varint.WriteFixed(name, sizeof(uint), output));
    }
}

/// <summary>The parts of a job table, in the order in which a node fetches them.</summary>
internal enum TableSection : byte
{
    Tombstones = 0,
    Jobs = 1,

    /// <summary>Only in a request: the node has written all sections to its disk.</summary>
    Stored = 3,

    /// <summary>The events that wait for a first worker. It comes before the last.</summary>
    Waiting = 4,
}

/// <summary>Asks a member for the blocks of its table that differ from this node's.</summary>
/// <param name="From">The first ID that is wanted.</param>
/// <param name="Queues">The names that this node knows; only in the first request.</param>
/// <param name="Sums">This node's sums for the section, in the order of their blocks.</param>
internal sealed record JobTableRequest(
    ulong Token, TableSection Section, EventId From, List<QueueEntry> Queues,
    List<(ulong Block, ulong Sum)> Sums) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobTableRequest;

    /// <summary>For <see cref="TableSection.Waiting"/>: the requester has the events from this time on.</summary>
    public ulong Until { get; init; }

    internal static JobTableRequest Read(ref VarintReader parts)
    {
        JobTableRequest request = new(
            parts.Number(), (TableSection)parts.Number((ulong)TableSection.Waiting),
            JobCompletion.ReadId(ref parts),
            ReadQueues(ref parts), []);
        if (request.Section == TableSection.Waiting)
        {
            return request with { Until = parts.Number() };
        }

        while (parts.HasItem(request.Sums.Count < CompletionIndex.BlockCountMax))
        {
            request.Sums.Add((parts.Number(), parts.Fixed(sizeof(ulong))));
        }

        return request;
    }

    internal static List<QueueEntry> ReadQueues(ref VarintReader parts)
    {
        List<QueueEntry> queues = [];
        for (ulong count = parts.Number(JobHello.JobNameCountMax); count > 0; count--)
        {
            queues.Add(QueueEntry.Read(ref parts));
        }

        return queues;
    }

    internal static void WriteQueues(List<QueueEntry> queues, ByteBuffer output)
    {
        Varint.Write((ulong)queues.Count, output);
        queues.ForEach(queue => queue.Write(output));
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        output.WriteByte((byte)Section);
        JobCompletion.WriteId(From, output);
        WriteQueues(Queues, output);
        if (Section == TableSection.Waiting)
        {
            Varint.Write(Until, output);
            return;
        }

        foreach ((ulong block, ulong sum) in Sums)
        {
            Varint.Write(block, output);
            Varint.WriteFixed(sum, sizeof(ulong), output);
        }
    }
}

/// <summary>The answer to a <see cref="JobTableRequest"/>.</summary>
/// <param name="Next">Where the next request continues; null at the end of the section.</param>
/// <param name="Records">Jobs or tombstones, as in the journal.</param>
internal sealed record JobTableResponse(ulong Token, EventId? Next, List<QueueEntry> Queues, byte[] Records)
    : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobTableResponse;

    internal static JobTableResponse Read(ref VarintReader parts) => new(
        parts.Number(),
        parts.Number(1) == 1 ? JobCompletion.ReadId(ref parts) : null,
        JobTableRequest.ReadQueues(ref parts),
        parts.Text().ToArray());

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        output.WriteByte(Next is null ? (byte)0 : (byte)1);
        if (Next is { } next)
        {
            JobCompletion.WriteId(next, output);
        }

        JobTableRequest.WriteQueues(Queues, output);
        Varint.WriteText(Records, output);
    }
}

/// <summary>A message that packets did not get answered. The receiver answers over TCP for a while.</summary>
internal sealed record StreamedMessage(JobMessage Inner) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobStreamed;

    internal static StreamedMessage? Read(ref VarintReader parts)
    {
        SerfMessageType type = (SerfMessageType)parts.Fixed(sizeof(byte));
        if (type == SerfMessageType.JobStreamed)
        {
            return null;
        }

        return ReadBody(type, ref parts) is { } inner ? new(inner) : null;
    }

    private protected override void WriteBody(ByteBuffer output) => Inner.WriteUnnamed(output);
}
