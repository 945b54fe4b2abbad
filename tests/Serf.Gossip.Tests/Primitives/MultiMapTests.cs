using System;
using System.Collections.Generic;
using Serf.Primitives;
using Xunit;

namespace Serf.Gossip.Tests.Primitives;

public sealed class MultiMapTests
{
    [Fact]
    public void It_behaves_like_a_list_without_duplicates_for_each_key()
    {
        Random random = new(1);
        MultiMap<int> map = new();
        List<int>[] model = [[], [], []];
        for (int step = 0; step < 2000; step++)
        {
            int key = random.Next(model.Length);
            int value = random.Next(4);
            Assert.Equal(model[key].Contains(value), map.Contains((ulong)key, value));
            if (random.Next(2) == 0)
            {
                Assert.Equal(model[key].Remove(value), map.Remove((ulong)key, value));
            }
            else
            {
                map.Add((ulong)key, value);
                model[key].AddRange(model[key].Contains(value) ? [] : [value]);
            }

            Assert.Equal(model[key], map.ValuesOf((ulong)key));
        }
    }
}
