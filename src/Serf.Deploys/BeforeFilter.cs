using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Deploys;

/// <summary>The filter that carries the deploy's name in a command of <c>-before</c>. Every node matches it.</summary>
internal static class BeforeFilter
{
    public static ReadOnlySpan<byte> Prefix => "serf-before."u8;

    // It matches a missing tag, like the usual expression.
    private static ReadOnlySpan<byte> Overlap => ".?"u8;

    /// <param name="overlaps">The deploy waits for no other, and neither does its command on the node.</param>
    public static KeyValuePair<ByteString, ByteString> Of(ByteString name, bool overlaps) =>
        new(new([.. Prefix, .. name.Span]), ByteString.Copy(overlaps ? Overlap : ".*"u8));

    /// <returns>The name of the deploy; null unless the event is such a command.</returns>
    public static ByteString? NameIn(UserEvent userEvent)
    {
        if (userEvent is not { Role: EventRole.Command, Target.Filters: [{ } filter] }
            || !filter.Key.Span.StartsWith(Prefix))
        {
            return null;
        }

        return ByteString.Copy(filter.Key.Span[Prefix.Length..]);
    }

    public static bool Overlaps(UserEvent before) =>
        before is { Target.Filters: [{ } filter] } && filter.Value.Span.SequenceEqual(Overlap);
}
