using System;
using System.Globalization;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Kept;

/// <summary>What a node knows about one kept name.</summary>
internal sealed class KeptEntry(ByteString name)
{
    /// <summary>With the name: the tag whose value is the version that a node has.</summary>
    public const string TagPrefix = "kept.";

    /// <summary>The tag that lists the names whose last run has failed on a node.</summary>
    public const string FailedTag = "kept-failed";

    public const int NameSizeMax = 64;

    public const int TagsSizeMax = Limits.MetaSizeMax - 32;

    private const int LabelSizeMax = 40;

    public ByteString Name => name;

    /// <summary>The latest record or deletion; null before the first rollout has succeeded.</summary>
    public UserEvent? Latest { get; private set; }

    /// <summary>The latest record with another content, or a deletion after that; null for none.</summary>
    public UserEvent? Previous { get; private set; }

    /// <summary>The version before the kept one; null for none.</summary>
    public UserEvent? Before => Previous is { Keep.Step: KeepStep.Record } ? Previous : null;

    /// <summary>The latest rollout that has begun with another content than the kept one.</summary>
    public ulong BegunSerial { get; set; }

    /// <summary>The content of an unfinished rollout, or of a canary since the record; otherwise 0.</summary>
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

    /// <summary>The tags leave room for the node's release and lifetime.</summary>
    public static bool Fits(Tags tags) => TagsCodec.Encode(tags, SerfOptions.ProtocolVersionMax).Length <= TagsSizeMax;

    /// <summary>The version as tags show it: the payload, or a hash if that is empty, long or not one word.</summary>
    public static string LabelOf(UserEvent userEvent)
    {
        ReadOnlySpan<byte> payload = userEvent.Payload;
        bool isWord = !payload.ContainsAnyExceptInRange((byte)'!', (byte)'~') && !payload.Contains((byte)',');
        if (isWord && payload.Length is > 0 and <= LabelSizeMax)
        {
            return ByteString.Copy(payload).ToString();
        }

        return HashLabelOf(KeptVersion.ContentOf(userEvent));
    }

    /// <summary>The label of a content that a handler of this node has.</summary>
    public string LabelOf(ulong content)
    {
        if (content == Content)
        {
            return Label;
        }

        if (Record is { } record && KeptVersion.ContentOf(record) == content)
        {
            return LabelOf(record);
        }

        return HashLabelOf(content);
    }

    /// <summary>Takes a record or a deletion. The result does not depend on the order of the calls.</summary>
    /// <returns>Whether it was new.</returns>
    public bool Add(UserEvent record)
    {
        Invariant.Holds(record.IsKeptRecord && record.Name == name);
        if (IsLater(record, Latest))
        {
            ReplaceLatest(record);
            return true;
        }

        if (Record is { } kept && Differ(record, kept) && IsLater(record, Previous))
        {
            Previous = record;
            return true;
        }

        return false;
    }

    /// <summary>Asserts that a rollback leads to an earlier version with another content.</summary>
    public void Verify()
    {
        if (Previous is { } previous)
        {
            Invariant.Holds(Record is not null, "a deletion replaces both records");
            Invariant.Holds(!IsLater(previous, Record) && Differ(previous, Record));
        }
    }

    private void ReplaceLatest(UserEvent record)
    {
        UserEvent? replaced = Latest;
        Invariant.Holds(record.Keep!.Serial >= Serial, "the serial of a name never falls");
        Latest = record;
        if (!IsUnfinished)
        {
            BegunContent = 0;
        }

        if (Record is null)
        {
            // A deletion replaces both records.
            Previous = null;
        }
        else if (replaced is not null && Differ(replaced, record))
        {
            Previous = replaced;
        }
    }

    private static string HashLabelOf(ulong content) => "#" + content.ToString("x12", CultureInfo.InvariantCulture);

    private static bool Differ(UserEvent one, UserEvent record) =>
        one.Keep!.Step == KeepStep.Deletion || KeptVersion.ContentOf(one) != KeptVersion.ContentOf(record);

    private static bool IsLater(UserEvent one, UserEvent? other) => other is null
        || EventId.Compare(new(one.Keep!.Serial, one.Id.Hash), new(other.Keep!.Serial, other.Id.Hash)) > 0;
}
