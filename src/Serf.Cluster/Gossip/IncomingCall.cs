using System;
using Serf.Primitives;
using Serf.Swim.PushPull;
using Serf.Wire.Framing;

namespace Serf.Cluster.Gossip;

/// <summary>A request for a piece whose sender waits for the response on the same connection.</summary>
internal sealed record IncomingCall(CallHeader Header, StreamCall Stream)
{
    private const int SampleSize = 8 * 1024;

    /// <param name="from">The name of this node.</param>
    public void Respond(ByteString from, IMemberMessage response)
    {
        using ByteBuffer bytes = new();
        response.Write(from.Span, bytes);
        Stream.Respond(bytes.Written, isPacked: !IsCompressible(bytes.Written));
    }

    // The compression of streams makes random bytes a third longer.
    private static bool IsCompressible(ReadOnlySpan<byte> bytes)
    {
        ReadOnlySpan<byte> sample = bytes[^Math.Min(bytes.Length, SampleSize)..];
        using ByteBuffer packed = new();
        Lz4Block.Pack(sample, packed);
        return packed.Length < sample.Length * 2 / 3;
    }
}
