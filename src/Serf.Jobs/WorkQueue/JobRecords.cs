using System;
using Serf.Cluster;
using Serf.Cluster.Store.Format;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>The kinds of records in the journal (<c>docs/protocol/queue.md#journal</c>).</summary>
internal enum JobRecordKind : byte
{
    Head = 1,
    Queue = 2,
    Job = 3,
    State = 4,
    Tombstones = 5,
    Completion = 6,
    Retime = 7,
    Progress = 8,
    MarkSupport = 9,
    Waiting = 10,
    Withdrawn = 11,
    WaitingCopy = 12,
    WaitingProgress = 13,
    EndedDelays = 14,
}

/// <summary>A job as it is written. It never changes, so other threads may use it.</summary>
/// <param name="AcceptedAt">See <see cref="JobArrival.AcceptedAt"/>.</param>
internal readonly record struct JobRecord(UserEvent Event, long AcceptedAt, JobState State)
{
    private const byte Coalesces = 1;
    private const byte HasPayload = 2;
    private const byte HasState = 4;

    public static JobRecord Of(Job job) => new(job.Event, job.AcceptedAt, job.State);

    /// <param name="before">The previous event. Its name and sender are reused, to save memory.</param>
    /// <returns>Null if the record is damaged.</returns>
    public static JobRecord? Read(ReadOnlySpan<byte> body, UserEvent? before)
    {
        VarintReader parts = new(body);
        ulong flags = parts.Fixed(sizeof(byte));
        ulong time = parts.Number(Limits.LamportTimeMax - 1);
        ulong position = unchecked(parts.Number() - 1);
        long acceptedAt = (long)parts.Number(long.MaxValue);
        EventOrigin origin = EventOrigin.Read(ref parts);
        JobState state = (flags & HasState) != 0 ? JobState.Read(ref parts) : JobState.New;
        ByteString sender = EventRecord.Shared(parts.Text(), before?.Sender ?? default);
        ByteString name = EventRecord.Shared(parts.Text(), before?.WireName ?? default);
        if (parts.IsDamaged || sender.Length > Limits.NameSizeMax
            || name.Length + parts.Rest.Length > Limits.UserEventSizeMax)
        {
            return null;
        }

        byte[]? payload = (flags & HasPayload) != 0 ? parts.Rest.ToArray() : null;
        UserEvent userEvent = new(time, name, payload, (flags & Coalesces) != 0, before)
        {
            Origin = origin,
            Sender = sender,
            AcceptedAt = acceptedAt,
            Position = position,
        };
        return new JobRecord(userEvent, acceptedAt, state);
    }

    /// <param name="isForPeer">Leaves out the position in this node's event store.</param>
    public void Write(ByteBuffer output, bool isForPeer = false, JobRecordKind kind = JobRecordKind.Job)
    {
        int start = StoreRecord.Begin((byte)kind, output);
        output.WriteByte((byte)((Event.Coalesce ? Coalesces : 0) | (Event.Payload is null ? 0 : HasPayload)
            | (State.Turn > 0 ? HasState : 0)));
        Varint.Write(Event.LamportTime, output);
        Varint.Write(isForPeer ? 0 : unchecked(Event.Position + 1), output);
        Varint.Write((ulong)AcceptedAt, output);
        Event.Origin.Write(output);
        if (State.Turn > 0)
        {
            State.Write(output);
        }

        Varint.WriteText(Event.Sender.Span, output);
        Varint.WriteText(Event.WireName.Span, output);
        output.Write(Event.Payload);
        StoreRecord.End(start, output);
    }
}
