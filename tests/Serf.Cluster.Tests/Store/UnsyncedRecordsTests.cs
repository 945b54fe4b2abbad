using System;
using System.Collections.Generic;
using Serf.Cluster.Store;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Store;

public sealed class UnsyncedRecordsTests
{
    [Fact]
    public void Writes_of_any_size_come_back_in_order_without_those_that_were_undone()
    {
        Random random = new(1);
        UnsyncedRecords records = new();
        for (int round = 0; round < 2; round++)
        {
            List<byte> expected = [];
            for (int write = 0; write < 60; write++)
            {
                byte[] bytes = new byte[1 + random.Next(write % 10 == 9 ? 2 * LargeArrays.Size : LargeArrays.Size / 4)];
                random.NextBytes(bytes);
                records.Add(bytes);
                if (random.Next(4) == 0)
                {
                    records.RemoveLast(bytes.Length);
                }
                else
                {
                    expected.AddRange(bytes);
                }
            }

            using ByteBuffer copy = new();
            records.CopyTo(copy);
            Assert.Equal(expected.Count, records.Length);
            Assert.True(copy.Written.SequenceEqual([.. expected]));
            records.Clear();
        }
    }
}
