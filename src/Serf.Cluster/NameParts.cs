using System;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>What the <see cref="UserEvent.WireName"/> holds besides the name. It is parsed once.</summary>
internal sealed class NameParts
{
    // The name with the whole target, without the signature.
    private readonly ByteString _signed;

    public NameParts(ByteString wireName)
    {
        MergeName = _signed = Signature.TakeFrom(wireName, out Signature? signature);
        if (SenderMark.IsIn(_signed.Span))
        {
            MergeName = ByteString.Copy(SenderMark.RemoveFrom(_signed.Span));
        }

        (Name, Signature) = (EventTarget.NameIn(MergeName), signature);
        ReadOnlySpan<byte> rest = MergeName.Span[Name.Length..];
        if (EventMarks.MayBeIn(rest) && EventTarget.In(MergeName) is { Marks.IsEmpty: false } target)
        {
            WholeTarget = target.Marks.IsDelayed ? target.BytesWithout(JobDelay.TagName) : ByteString.Copy(rest);
            MergeName = target.AddFiltersTo(Name);
            Marks = target.Marks.OfEvent(MergeName, namesNodes: target.Nodes.Count > 0);
        }
        else
        {
            Marks = EventMarks.None.OfEvent(MergeName, namesNodes: false);
        }
    }

    public ByteString Name { get; }

    public ByteString MergeName { get; }

    public ByteString WholeTarget { get; }

    public Signature? Signature { get; }

    public EventMarks Marks { get; }

    public EventTarget? Target => Name.Length == MergeName.Length ? null : field ??= EventTarget.In(MergeName);

    /// <summary>Nothing here belongs to one event, or is filled in later.</summary>
    public bool MayBeShared =>
        Name.Length == MergeName.Length && Signature is null && Marks is { Files: null, IsNowOrNever: false };

    public SignedContent ContentOf(byte[]? payload) => Marks.IsSignedForAnyNode
        ? new(SignedKind.Record, Name, EventTarget.Encode([], EventTarget.In(_signed).WireTags), payload)
        : new(SignedKind.Event, Name, ByteString.Copy(_signed.Span[Name.Length..]), payload);
}
