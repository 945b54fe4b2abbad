using System;
using System.Runtime.CompilerServices;
using Serf.Cluster.Files;
using Serf.Primitives;
using Xunit;

namespace Serf.Gossip.Tests.Primitives;

public sealed class LargeArraysTests
{
    [Fact]
    public void A_buffer_that_grows_to_a_piece_reuses_a_spare_array()
    {
        byte[] spare = LargeArrays.Rent();
        LargeArrays.Return(spare);
        for (int piece = 0; piece < 2; piece++)
        {
            using ByteBuffer buffer = new();
            while (buffer.Length <= FileManifest.PieceSize)
            {
                buffer.Write(new byte[1448]);
            }

            Assert.True(buffer.Written.Overlaps(spare));
            Assert.NotSame(spare, LargeArrays.Rent());
        }
    }

    [Fact]
    public void A_full_collection_frees_spare_arrays()
    {
        WeakReference spare = ReturnOne();
        GC.Collect();

        Assert.False(spare.IsAlive);
        Assert.Equal(LargeArrays.Size, LargeArrays.Rent().Length);
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static WeakReference ReturnOne()
    {
        byte[] array = LargeArrays.Rent();
        LargeArrays.Return(array);
        return new WeakReference(array);
    }
}
