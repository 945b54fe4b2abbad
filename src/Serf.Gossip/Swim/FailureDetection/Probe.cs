using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Swim.PushPull;

namespace Serf.Swim.FailureDetection;

/// <summary>How a probe has ended.</summary>
internal enum ProbeEnd : byte
{
    /// <summary>The member is alive.</summary>
    Answered,

    /// <summary>The member's host has refused the ping. <see cref="ConfirmationProbes"/> will ask it
    /// again.</summary>
    Refused,

    /// <summary>The member is accused, or was declared dead.</summary>
    Failed,

    /// <summary>The ping is unanswered, and the retry budget allows no more. The member is not accused.</summary>
    Abandoned,
}

/// <summary>The part that has begun a probe.</summary>
internal interface IProbeOwner
{
    /// <summary>Its probes only speed up detection, and draw on the retry budget.</summary>
    bool IsExtra => false;

    void Ended(Probe probe, ProbeEnd end, Instant now);
}

/// <summary>One probe of one member, as the member was when the probe began
/// (<c>docs/protocol/membership.md#probe-round</c>).</summary>
internal sealed class Probe : DeadlineEntry
{
    public enum Step : byte
    {
        /// <summary>The ping was sent.</summary>
        Direct,

        /// <summary>Other members were asked to ping the member, too.</summary>
        Indirect,

        /// <summary>The host refuses. The member has a moment to refute that, or to answer a relay.</summary>
        Verdict,
    }

    private LagExtension _allowance;

    public IProbeOwner User { get; private set; } = null!;

    public ByteString Name { get; private set; }

    public NodeAddress Address { get; private set; }

    public NodeVersions Versions { get; private set; }

    public uint Incarnation { get; private set; }

    public uint Number { get; private set; }

    public Instant BegunAt { get; private set; }

    /// <summary>All paths are tried at once, because the host has refused a packet before.</summary>
    public bool IsConfirmation { get; private set; }

    public Step Phase { get; set; }

    public Instant DirectEnd { get; set; }

    public Instant End { get; set; }

    /// <summary>When the phase ends.</summary>
    public Instant PhaseEnd => Phase == Step.Direct ? DirectEnd : End;

    public bool WasSendRefused { get; set; }

    public int NacksExpected { get; set; }

    /// <summary>The relays that sent a nack: each counts once.</summary>
    public List<NodeAddress> NackSources { get; } = [];

    /// <summary>All relays so far.</summary>
    public List<NodeAddress> Asked { get; } = [];

    /// <summary>
    /// The relays that can report whether the host refuses packets, and have not answered yet.
    /// </summary>
    public List<NodeAddress> Witnesses { get; } = [];

    public StreamId Stream { get; set; }

    public bool HasStreamContact { get; set; }

    /// <summary>The member's host has refused a packet of this probe.</summary>
    public bool IsRefused { get; set; }

    /// <summary>The member takes pings over TCP, so one of them must be refused too.</summary>
    public bool NeedsStream { get; set; }

    public bool IsStreamRefused { get; set; }

    /// <summary>
    /// The port was closed to this node a second time, for TCP too. A second refused packet is not needed,
    /// because hosts limit the rate of ICMP. If this node cannot send, its own firewall may be refusing.
    /// </summary>
    public bool IsPortClosed =>
        IsConfirmation && !WasSendRefused && (NeedsStream ? IsStreamRefused : IsRefused);

    /// <summary>The relay whose packet the host refused too; empty for none.</summary>
    public ByteString Witness { get; set; }

    /// <summary>A suspicion was gossiped before the verdict.</summary>
    public bool HasAccused { get; set; }

    public void Begin(
        IProbeOwner user, SwimMember target, uint number, bool isConfirmation, LagExtension allowance, Instant now)
    {
        _allowance = allowance;
        User = user;
        Name = target.Name;
        Address = target.Address;
        Versions = target.Versions;
        Incarnation = target.Incarnation;
        Number = number;
        IsConfirmation = isConfirmation;
        BegunAt = now;
        Phase = Step.Direct;
        WasSendRefused = false;
        NacksExpected = 0;
        NackSources.Clear();
        Asked.Clear();
        Witnesses.Clear();
        Stream = StreamId.None;
        HasStreamContact = false;
        IsRefused = false;
        NeedsStream = false;
        IsStreamRefused = false;
        Witness = default;
        HasAccused = false;
    }

    /// <summary>Adds the time that this node has lost. Called when a phase is over.</summary>
    public void Extend()
    {
        if (Phase == Step.Verdict)
        {
            // The host refuses packets, however busy this machine is.
            return;
        }

        TimeSpan extension = _allowance.Take();
        DirectEnd += extension;
        End += extension;
    }
}
