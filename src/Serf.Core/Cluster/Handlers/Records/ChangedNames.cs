using System;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers.Records;

/// <summary>
/// The stored form of <see cref="RecordedRun.ChangedNames"/>: two slashes, and each name with a slash. An earlier
/// release keeps only the end of a long list, which then does not begin like one.
/// </summary>
internal static class ChangedNames
{
    public const int SizeMax = 4096;

    public static bool Fit(string[] names) => Encode(names).Length <= SizeMax;

    /// <returns>Nothing for null.</returns>
    public static byte[] Encode(string[]? names) =>
        names is null ? [] : ByteText.ToBytes("//" + string.Concat(Array.ConvertAll(names, static one => one + "/")));

    /// <returns>Null if the agent that wrote the record did not know them.</returns>
    public static string[]? Decode(byte[] bytes) => bytes.AsSpan().StartsWith("//"u8)
        ? ByteText.FromBytes(bytes).Split('/', StringSplitOptions.RemoveEmptyEntries)
        : null;
}
