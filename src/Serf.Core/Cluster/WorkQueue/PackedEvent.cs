using System;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>When a job has arrived.</summary>
/// <param name="AcceptedAt">When a node first accepted the event, in milliseconds since 1970.</param>
/// <param name="CameAt">The same moment on this node's monotonic clock.</param>
/// <param name="AddedAt">When it reached this node's table, which after a partition is much later.</param>
internal readonly record struct JobArrival(long AcceptedAt, Instant CameAt, Instant AddedAt);

/// <summary>
/// The event of a job, as bytes in a page: its differences from the page's template. It never changes, so other
/// threads may use it. No file or message has this form.
/// </summary>
/// <param name="Size">The bytes of the event's name and payload.</param>
internal readonly record struct PackedEvent(EventId Id, EventPage Page, int Offset, int Size)
{
    public JobArrival Arrival
    {
        get
        {
            VarintReader parts = new(Page.From(Offset));
            return ReadArrival(ref parts);
        }
    }

    public ReadOnlySpan<byte> WireName
    {
        get
        {
            VarintReader parts = new(Page.From(Offset));
            _ = ReadArrival(ref parts);
            return parts.Text() is { IsEmpty: false } own ? own : Page.Template.WireName.Span;
        }
    }

    /// <summary>Numbers that are close to each other are written as their exclusive or, which is short.</summary>
    public static void Write(UserEvent userEvent, JobArrival arrival, UserEvent template, ByteBuffer output)
    {
        Varint.Write((ulong)arrival.AcceptedAt, output);
        Varint.Write((ulong)arrival.CameAt.Nanoseconds, output);
        Varint.Write((ulong)(arrival.AddedAt.Nanoseconds ^ arrival.CameAt.Nanoseconds), output);
        Varint.WriteText(userEvent.WireName == template.WireName ? [] : userEvent.WireName.Span, output);
        Varint.WriteText(userEvent.Payload, output);
        Varint.Write((ulong)(userEvent.Origin.SentAt ^ arrival.AcceptedAt), output);
        Varint.Write(userEvent.Origin.PreviousTime ^ userEvent.LamportTime, output);
        Varint.Write(unchecked(userEvent.Position + 1), output);
        Varint.Write(KeepsAdmissionOf(userEvent) ? (ulong)userEvent.Admission!.Number + 1 : 0, output);
    }

    /// <summary>The admission follows from the signature, as it does unless something was wrong.</summary>
    public static bool KeepsAdmissionOf(UserEvent userEvent) =>
        userEvent is { Admission: { } admission, Signature: { } signature }
        && admission == AdmissionOf(signature, admission.Signer, admission.Number);

    public UserEvent Unpack()
    {
        UserEvent template = Page.Template;
        VarintReader parts = new(Page.From(Offset));
        long acceptedAt = ReadArrival(ref parts).AcceptedAt;
        ByteString wireName = parts.Text() is { IsEmpty: false } own ? ByteString.Copy(own) : template.WireName;
        ReadOnlySpan<byte> payload = parts.Text();
        UserEvent userEvent = new(Id, wireName, template.Payload is null ? null : payload.ToArray(), template)
        {
            Origin = template.Origin with
            {
                SentAt = (long)parts.Number() ^ acceptedAt,
                PreviousTime = parts.Number() ^ Id.Time,
            },
            AcceptedAt = template.IsFetched ? acceptedAt : 0,
            Position = unchecked(parts.Number() - 1),
        };
        if (parts.Number() is > 0 and ulong number)
        {
            userEvent.Admission = AdmissionOf(userEvent.Signature!, Page.Signer, (long)number - 1);
        }

        return userEvent;
    }

    private static Admission AdmissionOf(Signature signature, Signer? signer, long number) =>
        new(signer, Rejection: null, Validity.Of(signature), number);

    private static JobArrival ReadArrival(ref VarintReader parts)
    {
        long acceptedAt = (long)parts.Number();
        long cameAt = (long)parts.Number();
        return new JobArrival(acceptedAt, new Instant(cameAt), new Instant((long)parts.Number() ^ cameAt));
    }
}
