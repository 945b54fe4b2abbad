using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Members;

/// <summary>
/// The reserved tag of a node inside an application (<c>docs/protocol/extensions.md#embedded-nodes</c>). Every release
/// passes tags on, also those of a member that is down.
/// </summary>
internal static class EmbeddedTag
{
    public const string NoCommands = "an embedded node runs no commands";

    public static ReadOnlySpan<byte> Key => "serf.embedded"u8;

    public static bool IsIn(Tags? tags) => tags?[Key].Equals("1"u8) == true;

    public static Tags AddTo(Tags tags) =>
        Tags.From([.. tags.Entries, KeyValuePair.Create(ByteString.Copy(Key), ByteString.Copy("1"u8))]);
}
