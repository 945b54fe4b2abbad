using System;
using System.Buffers.Text;
using System.Text;
using Serf.Coordinates;
using Serf.Primitives;

namespace Serf.Cluster.Snapshot;

/// <summary>
/// The line of a snapshot with the node's own coordinate: one JSON object, as older versions of the original
/// wrote it. Current versions of the original ignore it.
/// </summary>
internal static class SnapshotCoordinate
{
    public static ReadOnlySpan<byte> Prefix => "coordinate: "u8;

    public static void Write(ByteBuffer destination, Coordinate coordinate)
    {
        string vector = string.Join(
            ',', Array.ConvertAll(coordinate.Vector.ToArray(), static component => $"{component}"));
        destination.Write(Prefix);
        destination.Write(Encoding.ASCII.GetBytes(
            $"{{\"Vec\":[{vector}],\"Error\":{coordinate.Error},\"Adjustment\":{coordinate.Adjustment},"
            + $"\"Height\":{coordinate.Height}}}\n"));
    }

    /// <summary>Reads what follows the prefix: these four keys in this order, and nothing else.</summary>
    /// <returns>Null for anything else. The numbers are finite, but may be of any size.</returns>
    public static Coordinate? Read(ReadOnlySpan<byte> json)
    {
        Span<double> vector = stackalloc double[Limits.CoordinateDimensionCountMax];
        int count = 0;
        bool isRead = json.TryTake("{\"Vec\":["u8);
        do
        {
            isRead = isRead && count < vector.Length && TakeNumber(ref json, out vector[count++]);
        }
        while (isRead && json.TryTake(","u8));

        if (!isRead
            || !json.TryTake("],\"Error\":"u8) || !TakeNumber(ref json, out double error)
            || !json.TryTake(",\"Adjustment\":"u8) || !TakeNumber(ref json, out double adjustment)
            || !json.TryTake(",\"Height\":"u8) || !TakeNumber(ref json, out double height)
            || !json.SequenceEqual("}"u8))
        {
            return null;
        }

        return new Coordinate(vector[..count], error, adjustment, height);
    }

    private static bool TakeNumber(ref ReadOnlySpan<byte> json, out double value)
    {
        value = 0;

        // The parser also accepts words, a leading plus sign and a leading point, which are not valid in JSON
        // numbers.
        int first = json.StartsWith("-"u8) ? 1 : 0;
        int end = 0;
        while (end < json.Length && "+-.0123456789Ee"u8.Contains(json[end]))
        {
            end++;
        }

        if (end <= first || json[first] is < (byte)'0' or > (byte)'9'
            || !Utf8Parser.TryParse(json[..end], out value, out int size) || size != end
            || !double.IsFinite(value))
        {
            return false;
        }

        json = json[end..];
        return true;
    }
}
