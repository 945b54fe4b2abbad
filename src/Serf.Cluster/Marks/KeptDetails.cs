using System;
using System.Buffers.Text;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Marks;

/// <summary>
/// What a kept version remembers besides its payload and files (<c>docs/protocol/kept.md#details</c>). Like
/// <see cref="BatchPlan"/> it is a filter that matches anything, so a signature covers it.
/// </summary>
internal sealed record KeptDetails
{
    public const int LabelSizeMax = 40;

    /// <summary>The last millisecond of the year 9999.</summary>
    public const ulong TimeMax = 253_402_300_799_999;

    private const ulong FormatVersion = 1;
    private const ulong RollbackFlag = 1;
    private const ulong ForcedFlag = 2;

    // The option travels as zeros before the batch size. Signed records have it in this form.
    private const string NoSpareCopiesPrefix = "00000";

    public static ByteString TagName { get; } = ByteString.FromText("\0kept");

    /// <summary>The rollout undoes another one.</summary>
    public bool IsRollback { get; init; }

    /// <summary>A node runs the batch even if it has this version.</summary>
    public bool IsForced { get; init; }

    /// <summary>Nodes that are not selected may hold the files.</summary>
    public bool HasSpareCopies { get; init; } = true;

    /// <summary>The ID of the cluster; empty if the client's agent has none.</summary>
    public ByteString Cluster { get; init; }

    /// <summary>The start of the rollout by the client's clock, in milliseconds since 1970. It is only shown.</summary>
    public long Time { get; init; }

    /// <summary>In a record, the Lamport time at which its rollout began. It replaces earlier plain events.</summary>
    public ulong LamportTime { get; init; }

    /// <summary>The serial under which the name was first kept. A node catches up with names in this order.</summary>
    public ulong FirstSerial { get; init; }

    /// <summary>The value of <c>-batch</c>.</summary>
    public string Batch { get; init; } = "";

    public TimeSpan Pause { get; init; }

    /// <summary>Null if the end of a run decides.</summary>
    public HealthWait? Health { get; init; }

    /// <summary>The version of a deploy, whose payload is its command. Empty for an event.</summary>
    public string Label { get; init; } = "";

    public ByteString TagValue
    {
        get
        {
            using ByteBuffer fields = new();
            Varint.Write(FormatVersion, fields);
            Varint.Write((IsRollback ? RollbackFlag : 0) | (IsForced ? ForcedFlag : 0), fields);
            Varint.WriteText(Cluster.Span, fields);
            Varint.Write((ulong)Math.Max(Time, 0), fields);
            Varint.Write(LamportTime, fields);
            Varint.Write(FirstSerial, fields);
            Varint.WriteText(ByteText.ToBytes(HasSpareCopies ? Batch : NoSpareCopiesPrefix + Batch), fields);
            Varint.Write((ulong)Math.Ceiling(Pause.TotalMilliseconds), fields);
            Varint.WriteText(ByteText.ToBytes(Label), fields);
            Health?.Write(fields);
            return ByteString.FromText("^|" + Base64Url.EncodeToString(fields.Written));
        }
    }

    /// <summary>The bytes that it takes in an event. They do not count toward the event's size.</summary>
    public int Size => TagName.Length + TagValue.Length + 3;

    /// <summary>Whether a tag can show this text as it is.</summary>
    public static bool IsLabel(ReadOnlySpan<byte> text) => text.Length is > 0 and <= LabelSizeMax
        && !text.ContainsAnyExceptInRange((byte)'!', (byte)'~') && !text.Contains((byte)',');

    /// <returns>Null if the value is not valid.</returns>
    public static KeptDetails? Parse(ByteString value)
    {
        if (!value.Span.StartsWith("^|"u8) || !Base64Url.IsValid(value.Span[2..]))
        {
            return null;
        }

        VarintReader fields = new(Base64Url.DecodeFromUtf8(value.Span[2..]));
        if (fields.Number() != FormatVersion)
        {
            return null;
        }

        ulong flags = fields.Number();
        KeptDetails details = new()
        {
            IsRollback = (flags & RollbackFlag) != 0,
            IsForced = (flags & ForcedFlag) != 0,
            Cluster = ByteString.Copy(fields.Text()),
            Time = (long)fields.Number(TimeMax),
            LamportTime = fields.Number(),
            FirstSerial = fields.Number(),
            Batch = ByteText.FromBytes(fields.Text()),
            Pause = TimeSpan.FromMilliseconds((long)fields.Number((ulong)HealthWait.TimeoutMax.TotalMilliseconds)),
            Label = ByteText.FromBytes(fields.Text()),
            Health = fields.Rest.IsEmpty ? null : HealthWait.Read(ref fields),
        };
        if (details.Label.Length > 0 && !IsLabel(ByteText.ToBytes(details.Label)))
        {
            return null;
        }

        if (details.Batch.StartsWith(NoSpareCopiesPrefix, StringComparison.Ordinal))
        {
            details = details with { HasSpareCopies = false, Batch = details.Batch[NoSpareCopiesPrefix.Length..] };
        }

        return !fields.IsDamaged && details.TagValue == value ? details : null;
    }
}
