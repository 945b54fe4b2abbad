using System;
using System.Globalization;
using Serf.Cluster.Handlers;
using Serf.Primitives;

namespace Serf.Cluster.Kept;

/// <summary>What a node knows about one kept name.</summary>
internal sealed class KeptEntry(ByteString name)
{
    /// <summary>With the name: the tag whose value is the version that a node has.</summary>
    public const string TagPrefix = "kept.";

    /// <summary>The tag that lists the names whose last run has failed on a node.</summary>
    public const string FailedTag = "kept-failed";

    public const int NameSizeMax = 64;

    private const int LabelSizeMax = 40;

    public ByteString Name => name;

    /// <summary>The latest record or deletion; null before the first rollout has succeeded.</summary>
    public UserEvent? Latest { get; set; }

    /// <summary>The latest record with another content; null for none.</summary>
    public UserEvent? Before { get; set; }

    /// <summary>The latest rollout that has begun with another content than the kept one.</summary>
    public ulong BegunSerial { get; set; }

    /// <summary>The content of that rollout.</summary>
    public ulong BegunContent { get; set; }

    /// <summary>The content of this node's last successful run, as <see cref="KeptVersion.Content"/>.</summary>
    public ulong Content { get; set; }

    /// <summary>The label of <see cref="Content"/>.</summary>
    public string Label { get; set; } = "";

    public ulong Serial => Latest?.Keep!.Serial ?? 0;

    /// <summary>Null if nothing is kept.</summary>
    public UserEvent? Record => Latest is { Keep.Step: KeepStep.Record } ? Latest : null;

    public bool IsUnfinished => BegunSerial > Serial;

    public bool IsDeleted => Record is null && !IsUnfinished;

    /// <summary>The version as tags show it: the payload, or a hash if that is empty, long or not one word.</summary>
    public static string LabelOf(UserEvent userEvent) =>
        userEvent.Payload is { Length: > 0 and <= LabelSizeMax } payload
        && !payload.AsSpan().ContainsAnyExceptInRange((byte)'!', (byte)'~') && !payload.AsSpan().Contains((byte)',')
            ? ByteString.Copy(payload).ToString()
            : HashLabelOf(KeptVersion.ContentOf(userEvent));

    /// <summary>The label of a content that a handler of this node has.</summary>
    public string LabelOf(ulong content) => content == Content ? Label
        : Record is { } record && KeptVersion.ContentOf(record) == content ? LabelOf(record)
        : HashLabelOf(content);

    /// <summary>Takes a record or a deletion. The result does not depend on the order of the calls.</summary>
    /// <returns>Whether it was new.</returns>
    public bool Add(UserEvent record)
    {
        (UserEvent? latest, UserEvent? before) = (Latest, Before);
        if (IsLater(record, Latest))
        {
            Latest = record;
            Before = Record is null || latest is not { Keep.Step: KeepStep.Record } ? null
                : Differ(record, latest) ? latest
                : Before;
        }
        else if (Record is { } kept && record.Keep!.Step == KeepStep.Record && Differ(record, kept)
            && IsLater(record, Before))
        {
            Before = record;
        }

        return latest != Latest || before != Before;
    }

    private static string HashLabelOf(ulong content) => "#" + content.ToString("x12", CultureInfo.InvariantCulture);

    private static bool Differ(UserEvent one, UserEvent other) =>
        KeptVersion.ContentOf(one) != KeptVersion.ContentOf(other);

    private static bool IsLater(UserEvent one, UserEvent? other) => other is null
        || EventId.Compare(new(one.Keep!.Serial, one.Id.Hash), new(other.Keep!.Serial, other.Id.Hash)) > 0;
}
