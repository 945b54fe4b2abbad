using System;
using Serf.Cluster;
using Serf.Primitives.Text;

namespace Serf.Deploys;

/// <summary>Identifies what an event installs, whoever has sent it, and when.</summary>
internal static class ContentHash
{
    /// <summary>The bytes of <see cref="OfVersion"/>.</summary>
    public const int VersionSize = 6;

    /// <summary>The files of kept names reserve the numbers below this.</summary>
    public const ulong VersionMin = 2;

    /// <summary>The hash in a record of a run, and in <c>-resume</c>. Those have no label.</summary>
    public static ulong Of(EventFiles? files, byte[]? payload, string label = "")
    {
        ReadOnlySpan<byte> name = (files?.Id ?? default).Span;
        if (label.Length > 0)
        {
            name = (byte[])[.. name, .. ByteText.ToBytes(label)];
        }

        return EventId.Of(0, name, payload).Hash;
    }

    /// <summary>The short form for a kept name. A deploy with another label is another version.</summary>
    public static ulong OfVersion(UserEvent userEvent)
    {
        ulong hash = Of(userEvent.Files, userEvent.Payload, userEvent.IsDeploy ? userEvent.Details!.Label : "");
        return Math.Max(hash >> (64 - (8 * VersionSize)), VersionMin);
    }
}
