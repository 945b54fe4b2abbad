using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Swim;
using Serf.Wire.Codec;
using Serf.Wire.Messages;
using Xunit;

namespace Serf.Cluster.Tests.PushPull;

/// <summary>The cluster state that a node sends in a state exchange.</summary>
internal static class SentState
{
    public static byte[] Write(SerfNode node, bool join = false)
    {
        using ByteBuffer state = new();
        ((ISwimObserver)node).WriteLocalState(join, state);
        return state.Written.ToArray();
    }

    public static SerfPushPullView Read(SerfNode node)
    {
        byte[] state = Write(node);
        Assert.Equal((byte)SerfMessageType.PushPull, state[0]);
        Assert.Equal(ReadStatus.Ok, WireCodec.Read(state.AsSpan(1), out SerfPushPullView view));
        return view;
    }

    public static List<string> LeftNames(SerfNode node)
    {
        List<string> names = [];
        ListReader<TextElement> reader = new(Read(node).LeftMembers);
        while (reader.TryNext(out TextElement name))
        {
            names.Add(ByteText.FromBytes(name.Value));
        }

        return names;
    }

    /// <summary>The Lamport time of each member's last intent.</summary>
    public static Dictionary<string, ulong> Times(SerfNode node)
    {
        Dictionary<string, ulong> times = [];
        ListReader<StatusTimeElement> reader = new(Read(node).Statuses);
        while (reader.TryNext(out StatusTimeElement status))
        {
            times.Add(ByteText.FromBytes(status.Name), status.Time);
        }

        return times;
    }
}
