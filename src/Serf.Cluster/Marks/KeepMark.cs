using System;
using System.Globalization;
using Serf.Primitives;

namespace Serf.Cluster.Marks;

/// <summary>The step of a kept rollout that an event is.</summary>
internal enum KeepStep : byte
{
    /// <summary>A client is about to upload the files. Whatever fails from here on, a rollback knows of it.</summary>
    Attempt = (byte)'a',

    Batch = (byte)'b',

    /// <summary>The rollout has succeeded. A node runs the record by sending it once more, to itself.</summary>
    Record = (byte)'r',

    Deletion = (byte)'d',
}

/// <summary>
/// Marks the events of a kept rollout (<c>docs/protocol/kept.md#events</c>). It is a filter on a tag that no node has.
/// A signature therefore covers it, and a program that does not know it runs no handler.
/// </summary>
/// <param name="Serial">
/// Orders the rollouts of a name. It is above all that the client has seen, and at least the client's time in
/// milliseconds since 1970.
/// </param>
internal sealed record KeepMark(KeepStep Step, ulong Serial)
{
    public const int SerialSize = 6;

    /// <summary>The names that can be kept at a time. A table has room for 64, with the deleted ones.</summary>
    public const int NameCountMax = 60;

    /// <summary>Those of them that can be events, for which a handler's progress must have room.</summary>
    public const int EventNameCountMax = 8;

    public static ByteString TagName { get; } = ByteString.FromText("\0keep");

    public ByteString TagValue => ByteString.FromText((char)Step + Serial.ToString(CultureInfo.InvariantCulture));

    /// <returns>Null if the value is not valid.</returns>
    public static KeepMark? Parse(string value) =>
        value is ['a' or 'b' or 'r' or 'd', >= '1' and <= '9', ..]
        && ulong.TryParse(value.AsSpan(1), NumberStyles.None, CultureInfo.InvariantCulture, out ulong serial)
        && serial >> (8 * SerialSize) == 0
            ? new((KeepStep)value[0], serial)
            : null;
}
