using System;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>
/// Sends the packets of results, stops and output, through a relay if the link to a member is broken
/// (<c>docs/protocol/results.md#indirect-requests</c>). Indirect pings keep such a member alive, and gossip
/// brings it each command, so the stop must reach it too. The same holds for a member that only TCP reaches.
/// </summary>
internal sealed class ResultRouter(NodeContext node, IMemberView members, MemberSender sender)
{
    /// <summary>Relays that are tried at once for one member.</summary>
    private const int RelayCount = 3;

    /// <summary>
    /// Members for which relays are tried in one second. In an overloaded cluster all members respond late, and
    /// more packets would not help.
    /// </summary>
    private const int SearchCountMax = 32;

    /// <summary>Relays are tried once a member has been silent for the delay of this urgent attempt.</summary>
    private const int SearchAttempt = 5;

    /// <summary>How often a node is asked while its handlers run.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromSeconds(1);

    private readonly RateLimiter _searches = new(SearchCountMax);

    /// <summary>The time until a node is asked again. It grows only up to <see cref="PollInterval"/>.</summary>
    /// <param name="member">Null for any.</param>
    public TimeSpan PollDelay(ClusterMember? member, int attempt) =>
        new(Math.Min(node.Requests.RetryDelay(member?.Address ?? default, attempt).Ticks, PollInterval.Ticks));

    /// <inheritdoc cref="MemberSender.MaySend"/>
    public bool MaySend(ClusterMember to, int attempt, Instant now) => sender.MaySend(to, attempt, now);

    /// <inheritdoc cref="MemberSender.NeedsStream"/>
    public bool NeedsStream(ClusterMember to, Instant now) => sender.NeedsStream(to, now);

    /// <summary>Asks another member for results, also over TCP while it is silent.</summary>
    public void RequestResults(ClusterMember to, ResultRequest request, Instant now)
    {
        IMemberMessage message = request;
        Request(to, message, now);
        sender.CallIfSilent(to, message, request.Token, now);
    }

    /// <summary>Sends a request to another member. The caller repeats it until it has a response.</summary>
    /// <param name="mayBeHeld">The member need not respond at once, so its silence says nothing.</param>
    public void Request(ClusterMember to, IMemberMessage request, Instant now, bool mayBeHeld = false)
    {
        // The response to the direct copy shows when the link is back.
        sender.SendPacket(to, request);
        if (to.Relay is { } known && CanTakePart(known) && CanTakePart(to))
        {
            sender.SendPacket(known, IndirectMessage.For(to, request));
        }

        if (mayBeHeld || !CanTakePart(to))
        {
            return;
        }

        if (to.ResponseDueAt <= now && _searches.TryTake(now))
        {
            to.ResponseDueAt = Instant.Never;
            Search(to, request);
            sender.Ping(to, now);
        }

        to.ResponseDueAt = Instant.Min(
            to.ResponseDueAt, now + node.Requests.RetryDelay(to.Address, SearchAttempt, isUrgent: true));
    }

    /// <summary>A response takes the way of its request, so it proves that way in both directions.</summary>
    /// <param name="relay">That of the request; null if it has come directly.</param>
    /// <returns>False if the response is too long.</returns>
    public bool TryRespond(ClusterMember to, ClusterMember? relay, IMemberMessage response, int sizeMax) =>
        relay is null
            ? sender.TrySendPacket(to, response, sizeMax)
            : sender.TrySendPacket(
                relay, IndirectMessage.For(to, response), sizeMax - Math.Max(relay.Name.Length - to.Name.Length, 0));

    /// <summary>The first response chooses the relay, and any direct one ends its use.</summary>
    public void OnResponse(ReadOnlySpan<byte> from, ClusterMember? relay)
    {
        if (members.Find(from) is not { } member)
        {
            return;
        }

        // No response is missing, so an earlier one has chosen the way.
        if (relay is not null && member.ResponseDueAt == Instant.Never)
        {
            return;
        }

        member.Relay = relay;
        member.ResponseDueAt = Instant.Never;
        if (relay is null)
        {
            node.Requests.RecordResponse(member.Address, node.Swim.Now);
        }
    }

    /// <summary>This node is the relay.</summary>
    public void Forward(IndirectMessage message)
    {
        if (members.Find(message.Node) is { } to && CanTakePart(to))
        {
            node.Scratch.Clear();
            (message with { IsForwarded = true, Node = node.Name.Span }).Write(node.Scratch);
            node.Swim.SendUserMessage(to.Address, node.Scratch.Written, checksum: true, compresses: false);
        }
    }

    private static bool CanTakePart(ClusterMember member) =>
        member is { Status: MemberStatus.Alive, Release.IsSupported: true };

    private void Search(ClusterMember to, IMemberMessage request)
    {
        List<ClusterMember> relays = members.FindOthers(one => one != to && one != to.Relay && CanTakePart(one));
        node.Random.Shuffle(CollectionsMarshal.AsSpan(relays));
        foreach (ClusterMember relay in relays[..Math.Min(RelayCount, relays.Count)])
        {
            sender.SendPacket(relay, IndirectMessage.For(to, request));
        }
    }
}
