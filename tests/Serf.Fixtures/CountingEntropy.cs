using System;
using Serf.Primitives;

namespace Serf.Fixtures;

/// <summary>Never the same bytes twice, and the same ones in every run.</summary>
internal sealed class CountingEntropy(ulong seed = 77) : IEntropy
{
    private Prng _prng = new(seed);

    public void Fill(Span<byte> destination)
    {
        for (int index = 0; index < destination.Length; index++)
        {
            destination[index] = (byte)_prng.Next(256);
        }
    }
}
