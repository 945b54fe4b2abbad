using System.Collections.Generic;
using BenchmarkDotNet.Attributes;
using Serf.Primitives;
using Serf.Swim;
using Serf.Swim.Membership;

namespace Serf.Bench.Swim;

/// <summary>Finds and picks members that are all alive.</summary>
public class MemberTableBench
{
    private readonly List<SwimMember> _picked = [];
    private SwimContext _node = NewNode();
    private ByteString _name;

    [Params(8, 1000, 10000)]
    public int Count { get; set; }

    [GlobalSetup]
    public void Prepare()
    {
        _node = NewNode();
        for (int number = 0; number < Count; number++)
        {
            SwimMember member = new(SilentPeer.NameOf(number));
            _node.Members.Add(member, ref _node.Random);
            _node.Members.SetState(member, MemberState.Alive, new Instant(1));
            _node.Self = member;
        }

        _name = SilentPeer.NameOf(Count / 2);
    }

    [Benchmark]
    public int PickThree() => _node.Sampler.Pick(_picked, 3, PickRule.Gossip, new Instant(2)).Count;

    [Benchmark]
    public bool FindByName() => _node.Members.Find(_name.Span) is not null;

    [Benchmark]
    public int Shuffle()
    {
        _node.Members.Shuffle(ref _node.Random);
        return _node.Members.Count;
    }

    private static SwimContext NewNode()
    {
        SilentPeer peer = new(memberCount: 1);
        return new SwimContext(SwimOptions.Lan, peer, peer, 1);
    }
}
