using System;
using System.Buffers.Text;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives.Text;

namespace Serf.Deploys.Kept;

/// <summary>The forms of a label on a node whose tags lack room (<c>docs/protocol/kept.md#tags</c>).</summary>
internal static class ShortLabel
{
    /// <summary>The node has a version, but no room to say which.</summary>
    public const string Unknown = "~";

    // As Git abbreviates a commit.
    private const int StartLength = 7;

    /// <summary>The start of the label and its hash, unless that is no shorter.</summary>
    public static string Readable(string label) => Shorten(label, StartLength);

    /// <summary>The shortest form that identifies the version.</summary>
    public static string Shortest(string label) => Shorten(label, 0);

    /// <summary>Whether the value of a tag is this label in any form.</summary>
    public static bool Means(string shown, string label) =>
        shown == label || shown == Readable(label) || shown == Shortest(label);

    /// <returns>The whole label; the value itself unless it is a short form of a known version.</returns>
    public static string Expand(string shown, KeptEntry entry)
    {
        if (!shown.Contains(Unknown, StringComparison.Ordinal))
        {
            return shown;
        }

        UserEvent?[] steps = [.. entry.Versions, entry.LastDeploy, entry.LastRollback];
        return steps.OfType<UserEvent>().SelectMany(LabelsOf).FirstOrDefault(label => Means(shown, label), shown);
    }

    /// <summary>The whole labels under which a tag can show a version.</summary>
    public static string[] LabelsOf(UserEvent version)
    {
        string label = KeptEntry.LabelOf(version);
        return [label, KeptEntry.FullLabelOf(label, ContentHash.OfVersion(version))];
    }

    private static string Shorten(string label, int startLength)
    {
        ulong hash = EventId.Of(0, ByteText.ToBytes(label), []).Hash;
        string end = Unknown + Base64Url.EncodeToString([(byte)(hash >> 56), (byte)(hash >> 48), (byte)(hash >> 40)]);
        return label.Length > startLength + end.Length ? label[..startLength] + end : label;
    }
}
