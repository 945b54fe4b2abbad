using System.Collections.Generic;
using System.Numerics;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Swim.Membership;
using Xunit;

namespace Serf.Gossip.Tests.Swim.Gossip;

/// <summary>The members that each node sends to first.</summary>
public sealed class EagerRingTests
{
    /// <summary>
    /// Wherever an event begins, each node receives it from exactly one other node, over one node at most.
    /// </summary>
    [Theory]
    [InlineData(2, 1)]
    [InlineData(32, 31)]
    [InlineData(33, 10)]
    [InlineData(64, 14)]
    public void Each_member_is_told_once(int count, int firstCount)
    {
        List<EagerRing> rings = [.. RingsOf(count)];
        for (int first = 0; first < count; first++)
        {
            ulong told = 1UL << first;
            Assert.Equal(firstCount, BitOperations.PopCount(rings[first].FirstHopAfter(0)));
            foreach (int second in Places(rings[first].FirstHopAfter(0)))
            {
                told = Tell(told, second);
                foreach (int third in Places(rings[second].FirstHopAfter(1UL << first)))
                {
                    told = Tell(told, third);
                    Assert.Equal(0UL, rings[third].FirstHopAfter(1UL << second));
                }
            }

            Assert.Equal(count, BitOperations.PopCount(told));
        }
    }

    [Fact]
    public void A_node_without_others_or_with_too_many_draws_its_receivers()
    {
        Assert.Equal(EagerRing.Anyone, new EagerRing().FirstHopAfter(0));
        Assert.All(RingsOf(1), ring => Assert.Equal(EagerRing.Anyone, ring.FirstHopAfter(0)));
        Assert.All(RingsOf(65), ring => Assert.Equal(EagerRing.Anyone, ring.FirstHopAfter(1)));
    }

    private static ulong Tell(ulong told, int place)
    {
        Assert.Equal(0UL, told & (1UL << place));
        return told | (1UL << place);
    }

    private static IEnumerable<int> Places(ulong bits)
    {
        for (; bits != 0; bits &= bits - 1)
        {
            yield return BitOperations.TrailingZeroCount(bits);
        }
    }

    // A member added as the n-th one has the n-th bit.
    private static IEnumerable<EagerRing> RingsOf(int count)
    {
        Prng prng = new(1);
        MemberTable table = new(knowsEager: true);
        List<SwimMember> members = [];
        for (int number = 0; number < count; number++)
        {
            SwimMember member = new(ByteString.FromText($"n{number * 37 % 101}"))
            {
                Meta = EagerFlag.AddTo([0xFF, 0x80]),
            };
            table.Add(member, ref prng);
            table.SetState(member, MemberState.Alive, default);
            members.Add(member);
        }

        foreach (SwimMember self in members)
        {
            EagerRing ring = new();
            ring.Update(table, self);
            yield return ring;
        }
    }
}
