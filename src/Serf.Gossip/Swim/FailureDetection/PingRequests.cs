using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Swim.Membership;
using Serf.Wire.Messages;

namespace Serf.Swim.FailureDetection;

/// <summary>Pings other than probes. They do not decide whether a member is alive.</summary>
internal sealed class PingRequests(SwimContext node, PingSender sender) : SwimPart(node)
{
    /// <summary>Pings asked for by the layer above and not yet answered.</summary>
    public const int PingCallCountMax = 256;

    private readonly Dictionary<uint, Call> _calls = [];
    private readonly DeadlineIndex<Call> _deadlines = new();

    public override Instant Deadline => _deadlines.Earliest;

    public int Count => _calls.Count;

    /// <param name="name">Only a node with this name answers.</param>
    /// <param name="onCompleted">Called with the round trip, or null without an answer.</param>
    /// <returns>
    /// The number of the ping. 0 means that the system refused the packet, and no callback follows.
    /// </returns>
    public uint Begin(
        ReadOnlySpan<byte> name, in NodeAddress address, Instant now, Action<TimeSpan?> onCompleted)
    {
        uint number = sender.NextNumber();
        if (!sender.SendPing(address, name, number))
        {
            return 0;
        }

        Await(number, now, Node.Requests.PingTimeoutOf(address), onCompleted);
        return number;
    }

    /// <summary>Waits for the answer to a ping that the caller sends.</summary>
    /// <param name="onCompleted">As for <see cref="Begin"/>.</param>
    public void Await(uint number, Instant now, TimeSpan timeout, Action<TimeSpan?> onCompleted)
    {
        Call call = new(number, now, onCompleted);
        _calls[number] = call;
        _deadlines.Set(call, now + timeout);
    }

    /// <inheritdoc cref="SwimNode.Ping"/>
    public bool TryBegin(
        ReadOnlySpan<byte> name, in NodeAddress address, Instant now, Action<TimeSpan?> onCompleted, bool isRelayed)
    {
        if (_calls.Count >= PingCallCountMax || name.Length > Limits.NameSizeMax)
        {
            return false;
        }

        // A ping that the system refuses ends like a lost one. The relays may still get through.
        uint number = sender.NextNumber();
        sender.SendPing(address, name, number);
        Await(number, now, Node.Requests.PingTimeoutOf(address) + (2 * Node.Lag.Lateness(now)), onCompleted);
        if (isRelayed)
        {
            int count = Node.Options.IndirectChecks;
            foreach (SwimMember relay in Node.Sampler.Pick(
                [], count, PickRule.Alive, now, except: Node.Members.Find(name)))
            {
                sender.SendIndirectPing(relay, name, address, number, wantsNack: false);
            }
        }

        return true;
    }

    /// <inheritdoc cref="SwimNode.AskHealth"/>
    public void AskHealth(ByteString name, in NodeAddress address, Instant now)
    {
        // Other pings must still find room.
        if (_calls.Count < PingCallCountMax / 2
            && Begin(name.Span, address, now, static _ => { }) is > 0 and uint number)
        {
            _calls[number].HealthOf = name;
        }
    }

    public bool IsOpen(uint number) => _calls.ContainsKey(number);

    /// <returns>True if the ack answers one of these pings.</returns>
    public bool HandleAck(in Ack ack, Instant now)
    {
        if (!_calls.TryGetValue(ack.SequenceNumber, out Call? call))
        {
            return false;
        }

        if (!call.HealthOf.IsEmpty && Node.Members.Find(call.HealthOf.Span) is { } member)
        {
            Node.Observer.HealthReported(member, now - call.Sent, new NodeHealth(ack.Clock, ack.DiskError), now);
        }

        End(call, now - call.Sent);
        return true;
    }

    public override void Advance(Instant now)
    {
        while (Deadline <= now)
        {
            End(_deadlines.First!, null);
        }
    }

    private void End(Call call, TimeSpan? roundTrip)
    {
        _calls.Remove(call.Number);
        _deadlines.Remove(call);
        call.OnCompleted(roundTrip);
    }

    private sealed class Call(uint number, Instant sent, Action<TimeSpan?> onCompleted) : DeadlineEntry
    {
        public uint Number => number;

        public Instant Sent => sent;

        /// <summary>The member whose health is wanted; empty for none.</summary>
        public ByteString HealthOf { get; set; }

        public Action<TimeSpan?> OnCompleted => onCompleted;
    }
}
