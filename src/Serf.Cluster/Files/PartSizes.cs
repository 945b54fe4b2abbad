using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// What the last fetches of payloads have learned about each member's link. A payload is too small to find that out
/// again each time.
/// </summary>
internal sealed class PartSizes
{
    private const int MemberCountMax = 1024;

    private static readonly TimeSpan _lifetime = TimeSpan.FromSeconds(10);

    private readonly Dictionary<ByteString, Measurement> _byMember = new(ByteString.Comparer);

    /// <returns>See <see cref="PieceSources.Source.PartSize"/>.</returns>
    public int Of(ByteString member, Instant now) =>
        _byMember.GetValueOrDefault(member) is { } last && now < last.At + _lifetime ? last.Size : 0;

    public void Record(ByteString member, int size, Instant now)
    {
        if (_byMember.Count >= MemberCountMax)
        {
            _byMember.Clear();
        }

        _byMember[member] = new Measurement(size, now);
    }

    private sealed class Measurement(int size, Instant at)
    {
        public int Size => size;

        public Instant At => at;
    }
}
