using System;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.FailureDetection;
using Serf.Swim.Membership;
using Serf.Swim.Requests;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Swim;

/// <summary>Everything that the parts of the gossip layer share.</summary>
internal sealed class SwimContext
{
    private Prng _random;

    public SwimContext(SwimOptions options, ISwimEffects effects, ISwimObserver observer, ulong seed)
    {
        Options = options;
        Effects = effects;
        Observer = observer;
        Log = effects.Log;
        Metrics = effects.Metrics;
        ThrottledLog = new ThrottledLog(Log, "memberlist");
        Members = new MemberTable(options.EagerGossip);
        Sampler = new MemberSampler(this);
        Packet = new IncomingPacket(this);
        Requests = new RequestPolicy(this);
        _random = new Prng(seed);
    }

    public SwimOptions Options { get; }

    public ISwimEffects Effects { get; }

    public ISwimObserver Observer { get; }

    public ILog Log { get; }

    public IMetrics Metrics { get; }

    /// <summary>For log lines that peers can cause.</summary>
    public ThrottledLog ThrottledLog { get; }

    public MemberTable Members { get; }

    public MemberSampler Sampler { get; }

    public ref Prng Random => ref _random;

    /// <summary>This node. Null before the start.</summary>
    public SwimMember Self { get; set; } = null!;

    /// <summary>
    /// The instant of the last call from the host or the layer above that passed an instant.
    /// </summary>
    public Instant Now { get; set; }

    /// <summary>This node's metadata in the state that was merged last; null if that had no record of it.</summary>
    public byte[]? OwnMetaAtPeer { get; set; }

    /// <summary>The packet that is being handled, if any.</summary>
    public IncomingPacket Packet { get; }

    public LocalLag Lag { get; } = new();

    public RequestPolicy Requests { get; }

    /// <summary>Scratch memory for one message. Any call of another part may overwrite it.</summary>
    public ByteBuffer Scratch { get; } = new();

    /// <summary>The start of a string from a peer, for the log.</summary>
    public static ByteString Shown(ReadOnlySpan<byte> name) =>
        ByteString.Copy(name.Length > Limits.NameShownSizeMax ? name[..Limits.NameShownSizeMax] : name);

    public bool IsSelf(ReadOnlySpan<byte> name) => Self.Name.Equals(name);

    /// <summary>
    /// Starts a timer at a random phase, or nodes that start together would stay synchronised.
    /// </summary>
    public Instant FirstTick(TimeSpan interval, Instant now) =>
        interval > TimeSpan.Zero ? now + (interval - Random.NextDelay(interval)) : Instant.Never;

    /// <summary>The port of a message. In protocol version 1 all nodes have the same port.</summary>
    public ushort PortOrOwn(ushort port) =>
        port == 0 || Options.Versions.ProtocolCur == 1 ? Options.BindPort : port;

    /// <returns>The message with its type byte, in <see cref="Scratch"/>.</returns>
    public ReadOnlySpan<byte> Encode<TRecord>(scoped TRecord message)
        where TRecord : IRecord, allows ref struct
    {
        Scratch.Clear();
        Scratch.Advance(WireCodec.Write(message, Scratch.GetSpan(WireCodec.SizeOf(message))));
        return Scratch.Written;
    }

    /// <summary>Makes an accusation by this node.</summary>
    public Suspect Accuse(ReadOnlySpan<byte> name, uint incarnation) =>
        new() { Incarnation = incarnation, Node = name, From = Self.Name.Span };

    /// <summary>Encodes the claim that a member is dead because its host refuses packets.</summary>
    /// <param name="isForAll">The receiver should notify all members.</param>
    public ReadOnlySpan<byte> EncodeRefusing(SwimMember member, bool isForAll = false, bool isToAll = false) =>
        Encode(new Dead
        {
            Incarnation = member.Incarnation,
            Node = member.Name.Span,
            From = Self.Name.Span,
            Rejected = member.Witness.Span,
            IsForAll = isForAll,
            IsToAll = isToAll,
        });

    /// <summary>Encodes the claim that a member is alive, as this node knows the member.</summary>
    public ReadOnlySpan<byte> EncodeAlive(SwimMember member) =>
        EncodeAlive(member, member.Address, member.Incarnation, member.WireMeta, member.Versions);

    public ReadOnlySpan<byte> EncodeAlive(
        SwimMember member,
        scoped in NodeAddress address,
        uint incarnation,
        scoped ReadOnlySpan<byte> meta,
        NodeVersions versions)
    {
        Span<byte> ip = stackalloc byte[16];
        Span<byte> six = stackalloc byte[NodeVersions.Size];
        versions.Write(six);
        return Encode(new Alive
        {
            Incarnation = incarnation,
            Node = member.Name.Span,
            Address = ip[..address.WriteIp(ip)],
            Port = address.Port,
            Meta = meta,
            Versions = six,
        });
    }
}
