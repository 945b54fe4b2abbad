using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The reserved tag of an agent that is meant to run no commands, such as a sidecar
/// (<c>docs/protocol/extensions.md#nodes-without-commands</c>).
/// </summary>
internal static class CommandsTag
{
    private static ReadOnlySpan<byte> Key => "serf.commands"u8;

    public static bool IsIn(Tags? tags) => tags?[Key].Equals("none"u8) == true;

    /// <summary>Commands and deploys leave this member out, unless they name it.</summary>
    public static bool RunsNone(Tags? tags) => IsIn(tags) || EmbeddedTag.IsIn(tags);

    public static Tags RemoveFrom(Tags tags) =>
        IsIn(tags) ? Tags.From(Array.FindAll(tags.Entries.ToArray(), static tag => !tag.Key.Equals(Key))) : tags;

    public static Tags AddTo(Tags tags) =>
        Tags.From([.. tags.Entries, KeyValuePair.Create(ByteString.Copy(Key), ByteString.Copy("none"u8))]);
}
