using System;
using Serf.Primitives;

namespace Serf.Swim.Gossip.Eager;

/// <summary>The rules for all messages of one round of eager gossip.</summary>
/// <param name="Horizon">Messages that are due by then take part.</param>
/// <param name="Everybody">The <see cref="Membership.SwimMember.SentBit"/>s of all members that can be sent something.
/// Once a message was sent to all of them, it may be sent to any of them again.</param>
/// <param name="TransmitLimit">How often a message is sent in total.</param>
/// <param name="EagerLimit">How many of these transmissions come before the ticks.</param>
/// <param name="TickAt">The tick for the messages that have gone through the rounds.</param>
internal readonly record struct EagerRound(
    Instant Now, Instant Horizon, ulong Everybody, int TransmitLimit, int EagerLimit, Instant TickAt)
{
    /// <summary>No message takes part.</summary>
    public static readonly EagerRound None = new(default, new Instant(long.MinValue), 0, 0, 0, default);

    /// <summary>
    /// The time until a message is sent again, to members that this node has not sent it to.
    /// </summary>
    public static readonly TimeSpan SecondDelay = TimeSpan.FromMilliseconds(10);

    private static readonly TimeSpan _thirdDelay = TimeSpan.FromMilliseconds(40);

    /// <summary>
    /// The members that have the message, or none if it starts over because all members have it.
    /// </summary>
    public ulong SentTo(BroadcastEntry entry) => (entry.SentTo & Everybody) == Everybody ? 0 : entry.SentTo;

    /// <summary>When a message that enters the stage is due.</summary>
    public Instant DueAt(int stage) => stage switch
    {
        1 => Now + SecondDelay,
        2 => Now + _thirdDelay,
        _ => TickAt,
    };
}
