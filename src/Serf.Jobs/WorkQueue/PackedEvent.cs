using System;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>When a job has arrived.</summary>
/// <param name="AcceptedAt">When a node first accepted the event, in milliseconds since 1970.</param>
/// <param name="CameAt">The same moment on this node's monotonic clock.</param>
/// <param name="AddedAt">When it reached this node's table, which after a partition is much later.</param>
internal readonly record struct JobArrival(long AcceptedAt, Instant CameAt, Instant AddedAt)
{
    /// <inheritdoc cref="UserEvent.DueAt"/>
    public long DueAt { get; init; }
}

/// <summary>
/// The event of a job, as bytes in a page: its differences from the page's template. It never changes, so other
/// threads may use it. No file or message has this form.
/// </summary>
/// <param name="Length">The bytes that it takes in the page.</param>
internal readonly record struct PackedEvent(EventId Id, EventPage Page, int Offset, int Length)
{
    public ReadOnlySpan<byte> Bytes => Page.Slice(Offset, Length);

    /// <inheritdoc cref="Job.ExpiresAt"/>
    public long ExpiresAt
    {
        get
        {
            VarintReader parts = new(Bytes);
            return ReadExpiry(ref parts);
        }
    }

    /// <inheritdoc cref="EventOrigin.Lifetime"/>
    public uint Lifetime
    {
        get
        {
            VarintReader parts = new(Bytes);
            return ReadHead(ref parts).Lifetime;
        }
    }

    public JobArrival Arrival
    {
        get
        {
            VarintReader parts = new(Bytes);
            return ReadHead(ref parts).Arrival;
        }
    }

    public ReadOnlySpan<byte> WireName
    {
        get
        {
            VarintReader parts = new(Bytes);
            _ = ReadHead(ref parts);
            return ReadWireName(ref parts);
        }
    }

    /// <summary>The bytes of the event's name and payload.</summary>
    public int Size
    {
        get
        {
            VarintReader parts = new(Bytes);
            _ = ReadHead(ref parts);
            return ReadWireName(ref parts).Length + parts.Text().Length;
        }
    }

    /// <summary>Numbers that are close to each other are written as their exclusive or, which is short.</summary>
    public static void Write(
        UserEvent userEvent, JobArrival arrival, long expiresAt, EventTemplate template, ByteBuffer output)
    {
        Varint.Write(expiresAt == long.MaxValue ? 0 : (ulong)expiresAt, output);
        Varint.Write(userEvent.Origin.Lifetime, output);
        Varint.Write((ulong)(arrival.AcceptedAt ^ template.Arrival.AcceptedAt), output);
        Varint.Write((ulong)(arrival.CameAt.Nanoseconds ^ template.Arrival.CameAt.Nanoseconds), output);
        Varint.Write((ulong)(arrival.AddedAt.Nanoseconds ^ arrival.CameAt.Nanoseconds), output);
        if (template.Event.IsDelayed)
        {
            Varint.Write((ulong)(arrival.DueAt ^ arrival.AcceptedAt), output);
        }

        Varint.WriteText(userEvent.WireName == template.Event.WireName ? [] : userEvent.WireName.Span, output);
        Varint.WriteText(userEvent.Payload, output);
        Varint.Write((ulong)(userEvent.Origin.SentAt ^ arrival.AcceptedAt), output);
        Varint.Write(userEvent.Origin.PreviousTime ^ userEvent.LamportTime, output);
        Varint.Write(unchecked(userEvent.Position + 1), output);

        // Most jobs have neither of these.
        ulong admission = KeepsAdmissionOf(userEvent) ? (ulong)userEvent.Admission!.Number + 1 : 0;
        if (admission != 0 || userEvent.Origin.FirstTime != 0)
        {
            Varint.Write(admission, output);
            Varint.Write(userEvent.Origin.FirstTime, output);
        }
    }

    /// <summary>The admission follows from the signature, as it does unless something was wrong.</summary>
    public static bool KeepsAdmissionOf(UserEvent userEvent) =>
        userEvent is { Admission: { } admission, Signature: { } signature }
        && admission == AdmissionOf(signature, admission.Signer, admission.Number);

    public UserEvent Unpack()
    {
        UserEvent template = Page.Template.Event;
        VarintReader parts = new(Bytes);
        (uint lifetime, JobArrival arrival) = ReadHead(ref parts);
        ByteString wireName = parts.Text() is { IsEmpty: false } own ? ByteString.Copy(own) : template.WireName;
        ReadOnlySpan<byte> payload = parts.Text();
        UserEvent userEvent = new(Id, wireName, template.Payload is null ? null : payload.ToArray(), template)
        {
            Origin = template.Origin with
            {
                SentAt = (long)parts.Number() ^ arrival.AcceptedAt,
                PreviousTime = parts.Number() ^ Id.Time,
                Lifetime = lifetime,
                FirstTime = 0,
            },
            AcceptedAt = template.IsFetched ? arrival.AcceptedAt : 0,
            Position = unchecked(parts.Number() - 1),
        };
        if (parts.Rest.IsEmpty)
        {
            return userEvent;
        }

        if (parts.Number() is > 0 and ulong number)
        {
            userEvent.Admission = AdmissionOf(userEvent.Signature!, Page.Template.Signer, (long)number - 1);
        }

        userEvent.Origin = userEvent.Origin with { FirstTime = parts.Number() };
        return userEvent;
    }

    private static Admission AdmissionOf(Signature signature, Signer? signer, long number) =>
        new(signer, Rejection: null, Validity.Of(signature), number);

    private static long ReadExpiry(ref VarintReader parts) =>
        parts.Number() is not 0 and ulong time ? (long)time : long.MaxValue;

    private (uint Lifetime, JobArrival Arrival) ReadHead(ref VarintReader parts)
    {
        _ = ReadExpiry(ref parts);
        uint lifetime = (uint)parts.Number();
        JobArrival first = Page.Template.Arrival;
        long acceptedAt = (long)parts.Number() ^ first.AcceptedAt;
        long cameAt = (long)parts.Number() ^ first.CameAt.Nanoseconds;
        long addedAt = (long)parts.Number() ^ cameAt;
        long dueAt = Page.Template.Event.IsDelayed ? (long)parts.Number() ^ acceptedAt : 0;
        return (lifetime, new JobArrival(acceptedAt, new Instant(cameAt), new Instant(addedAt)) { DueAt = dueAt });
    }

    private ReadOnlySpan<byte> ReadWireName(scoped ref VarintReader parts) =>
        parts.Text() is { IsEmpty: false } own ? own : Page.Template.Event.WireName.Span;
}
