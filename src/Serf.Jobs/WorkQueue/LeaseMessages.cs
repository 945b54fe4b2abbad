using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Gossip;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// A message of the work queue (<c>docs/protocol/queue.md#messages</c>). Each begins with the name of the
/// member that sends it.
/// </summary>
internal abstract record JobMessage : IMemberMessage
{
    private protected const int UpdateSizeMin = 20;

    internal abstract SerfMessageType Type { get; }

    /// <returns>Null if the message is damaged.</returns>
    public static JobMessage? Read(
        SerfMessageType type, ReadOnlySpan<byte> body, out ReadOnlySpan<byte> from)
    {
        VarintReader parts = new(body);
        from = parts.Text();
        JobMessage? message = ReadBody(type, ref parts);
        return parts.IsDamaged ? null : message;
    }

    /// <summary>Whether messages of this type belong to the work queue.</summary>
    public static bool HasType(SerfMessageType type) => type
        is (>= SerfMessageType.LeaseRequest and <= SerfMessageType.JobStreamed)
        or (>= SerfMessageType.JobHello and <= SerfMessageType.JobTableResponse) or SerfMessageType.JobRelay;

    /// <summary>Writes the whole message, with its type.</summary>
    public void Write(ReadOnlySpan<byte> from, ByteBuffer output)
    {
        output.WriteByte((byte)Type);
        Varint.WriteText(from, output);
        WriteBody(output);
    }

    internal void WriteUnnamed(ByteBuffer output)
    {
        output.WriteByte((byte)Type);
        WriteBody(output);
    }

    /// <summary>The capacity with which a list of the remaining items need not grow.</summary>
    private protected static int CountIn(VarintReader parts, int itemSizeMin) =>
        Math.Min(parts.Rest.Length / itemSizeMin, LeaseRequest.JobsPerMessageMax);

    private protected static JobMessage? ReadBody(SerfMessageType type, ref VarintReader parts) =>
        type switch
        {
            SerfMessageType.LeaseRequest => LeaseRequest.Read(ref parts),
            SerfMessageType.LeaseResponse => LeaseResponse.Read(ref parts),
            SerfMessageType.JobNotification => new JobNotification((uint)parts.Fixed(sizeof(uint)), parts.Number()),
            SerfMessageType.JobCompletions => JobUpdates.ReadOldCompletions(ref parts),
            SerfMessageType.UpdateAck => new UpdateAck(parts.Number()),
            SerfMessageType.JobStreamed => StreamedMessage.Read(ref parts),
            SerfMessageType.JobHello => JobHello.Read(ref parts),
            SerfMessageType.JobUpdates => JobUpdates.Read(ref parts),
            SerfMessageType.JobRelay => new RelayRequest((uint)parts.Fixed(sizeof(uint)), JobUpdates.Read(ref parts)),
            SerfMessageType.JobTableRequest => JobTableRequest.Read(ref parts),
            SerfMessageType.JobTableResponse => JobTableResponse.Read(ref parts),
            _ => null,
        };

    private protected abstract void WriteBody(ByteBuffer output);
}

/// <summary>The purpose of a <see cref="LeaseRequest"/>.</summary>
internal enum LeaseRequestKind : byte
{
    /// <summary>To the sender of the jobs: "give me some of these".</summary>
    Take = 0,

    /// <summary>To any member: "I take the first of these, unless you object".</summary>
    Claim = 1,

    /// <summary>To the sender of the jobs: "I still have these". It gets no answer.</summary>
    Renew = 2,

    /// <summary>To the sender: "give me some of these, or later ones of your choice".</summary>
    Credit = 3,
}

/// <summary>Asks a member about jobs of one name.</summary>
/// <param name="Token">Echoed in the answer.</param>
/// <param name="Count">How many of the jobs the asking member wants; 0 if it only wants their state.</param>
/// <param name="Name">The hash of the jobs' name.</param>
internal sealed record LeaseRequest(ulong Token, LeaseRequestKind Kind, int Count, uint Name, List<EventId> Ids)
    : JobMessage
{
    /// <summary>
    /// Jobs in one request, and completions in one message: the message fits into a packet.
    /// </summary>
    public const int JobsPerMessageMax = 48;

    /// <summary>For a credit: the asking member has the sender's jobs up to this Lamport time.</summary>
    public ulong Until { get; init; }

    public bool IsToSender => Kind is LeaseRequestKind.Take or LeaseRequestKind.Credit;

    internal override SerfMessageType Type => SerfMessageType.LeaseRequest;

    internal static LeaseRequest Read(ref VarintReader parts)
    {
        LeaseRequest request = new(
            parts.Number(),
            (LeaseRequestKind)parts.Number((ulong)LeaseRequestKind.Credit),
            (int)parts.Number(JobsPerMessageMax),
            (uint)parts.Fixed(sizeof(uint)),
            []);
        if (request.Kind == LeaseRequestKind.Credit)
        {
            request = request with { Until = parts.Number() };
        }

        while (parts.HasItem(request.Ids.Count < JobsPerMessageMax))
        {
            request.Ids.Add(JobCompletion.ReadId(ref parts));
        }

        return request;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        output.WriteByte((byte)Kind);
        Varint.Write((ulong)Count, output);
        Varint.WriteFixed(Name, sizeof(uint), output);
        if (Kind == LeaseRequestKind.Credit)
        {
            Varint.Write(Until, output);
        }

        Ids.ForEach(id => JobCompletion.WriteId(id, output));
    }
}

/// <summary>What one member knows about one job.</summary>
internal enum LeaseStatus : byte
{
    /// <summary>The member knows of no node that has the job, and does not give it out.</summary>
    Free = 0,

    /// <summary>The sender gives the job to the node that asks.</summary>
    Granted = 1,

    /// <summary>Another node has it, or is about to.</summary>
    Taken = 2,

    Done = 3,

    /// <summary>The sender gives it to the next node that wants it.</summary>
    Open = 4,
}

/// <summary>The answer to a <see cref="LeaseRequest"/>.</summary>
/// <param name="WaitingCount">
/// If not 0, the sender will notify a node when it has a new job, and this many nodes are waiting for that.
/// </param>
/// <param name="Jobs">
/// One for each job of the request. For a done job it includes the completion, without the ID.
/// </param>
internal sealed record LeaseResponse(
    ulong Token, int WaitingCount, List<(LeaseStatus State, JobCompletion Completion)> Jobs)
    : JobMessage
{
    // In place of a LeaseStatus: a JobState comes first.
    private const byte HasState = 8;

    // Before all statuses: an ID follows.
    private const byte IsChosen = 9;

    /// <summary>Further jobs that the sender grants against a credit.</summary>
    public List<EventId> Chosen { get; init; } = [];

    /// <summary>The states of claimed jobs that have had a turn, with their indexes in <see cref="Jobs"/>.</summary>
    public List<(int Index, JobState State)> States { get; init; } = [];

    internal override SerfMessageType Type => SerfMessageType.LeaseResponse;

    internal static LeaseResponse Read(ref VarintReader parts)
    {
        LeaseResponse response = new(parts.Number(), (int)parts.Number(int.MaxValue), []);
        while (parts.Rest is [IsChosen, ..] && response.Chosen.Count < LeaseRequest.JobsPerMessageMax)
        {
            _ = parts.Number();
            response.Chosen.Add(JobCompletion.ReadId(ref parts));
        }

        response.Jobs.Capacity = CountIn(parts, itemSizeMin: 1);
        while (parts.HasItem(response.Jobs.Count < LeaseRequest.JobsPerMessageMax))
        {
            bool hasState = parts.Rest[0] == HasState;
            if (hasState)
            {
                _ = parts.Number();
                response.States.Add((response.Jobs.Count, JobState.Read(ref parts)));
            }

            LeaseStatus state = (LeaseStatus)parts.Number((ulong)LeaseStatus.Open);
            response.Jobs.Add(
                (state, state == LeaseStatus.Done ? JobCompletion.ReadEnd(default, ref parts) : default));
        }

        return response;
    }

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.Write(Token, output);
        Varint.Write((ulong)WaitingCount, output);
        foreach (EventId id in Chosen)
        {
            output.WriteByte(IsChosen);
            JobCompletion.WriteId(id, output);
        }

        int next = 0;
        for (int index = 0; index < Jobs.Count; index++)
        {
            if (next < States.Count && States[next].Index == index)
            {
                output.WriteByte(HasState);
                States[next++].State.Write(output);
            }

            (LeaseStatus state, JobCompletion completion) = Jobs[index];
            output.WriteByte((byte)state);
            if (state == LeaseStatus.Done)
            {
                completion.WriteEnd(output);
            }
        }
    }
}

/// <summary>A sender has a new job for a node that waits.</summary>
/// <param name="Name">The hash of the job's name.</param>
/// <param name="Time">Its Lamport time. Earlier jobs of that name are given out.</param>
internal sealed record JobNotification(uint Name, ulong Time) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.JobNotification;

    private protected override void WriteBody(ByteBuffer output)
    {
        Varint.WriteFixed(Name, sizeof(uint), output);
        Varint.Write(Time, output);
    }
}

/// <summary>Confirms <see cref="JobUpdates"/>.</summary>
internal sealed record UpdateAck(ulong Token) : JobMessage
{
    internal override SerfMessageType Type => SerfMessageType.UpdateAck;

    private protected override void WriteBody(ByteBuffer output) => Varint.Write(Token, output);
}
