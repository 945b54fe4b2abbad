using System;
using System.Collections.Generic;
using BenchmarkDotNet.Attributes;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Bench.Cluster;

/// <summary>
/// The work of the Serf layer when a member fails and returns, or is reaped and joins again. Half of all members are
/// failed, so work that grows with the cluster shows.
/// </summary>
public class ChurnBench
{
    private SilentSerf _node = null!;
    private SwimMember _member = null!;
    private byte[] _prune = [];
    private ulong _time = 1000;

    [Params(1_000, 10_000)]
    public int Count { get; set; }

    [GlobalSetup]
    public void Fail()
    {
        _node = new SilentSerf(Count);
        List<SwimMember> members = [.. _node.Node.Swim.Members];
        for (int index = 0; index < members.Count / 2; index++)
        {
            if (members[index] != _node.Node.Swim.Self)
            {
                _node.Observer.MemberGone(members[index], _node.Now);
            }
        }

        // The last entry of the list of failed members, which is searched from its start.
        _member = members[^1] == _node.Node.Swim.Self ? members[^2] : members[^1];
    }

    [Benchmark]
    public int FailAndReturn()
    {
        _node.Observer.MemberGone(_member, _node.Now);
        _node.Observer.MemberJoined(_member, _node.Now);
        return _node.EventCount;
    }

    [Benchmark]
    public int FailPruneAndComeAnew()
    {
        _node.Observer.MemberGone(_member, _node.Now);
        LeaveIntent intent = new() { LamportTime = ++_time, Node = _member.Name.Span, Prune = true };
        if (_prune.Length < WireCodec.SizeOf(intent))
        {
            _prune = new byte[WireCodec.SizeOf(intent)];
        }

        _node.Hear(_prune.AsSpan(0, WireCodec.Write(intent, _prune)));
        _node.Observer.MemberJoined(_member, _node.Now);
        return _node.EventCount;
    }

    [Benchmark]
    public int ListMembers() => _node.Node.Members().Count;

    [Benchmark]
    public int WriteState()
    {
        using ByteBuffer state = new();
        _node.Observer.WriteLocalState(join: false, state);
        return state.Length;
    }
}
