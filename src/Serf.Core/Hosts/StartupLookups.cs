using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Hosts;

/// <summary>
/// Resolves the join names again during a node's first minute, and joins the addresses that belong to no member
/// (<c>docs/protocol/agent.md#joins</c>). When nodes start together, their name does not exist at first, or lists
/// only some of them. On the node thread.
/// </summary>
/// <param name="addresses">Returns the configured addresses.</param>
/// <param name="resolve">Calls its second argument once, on the node thread.</param>
internal sealed class StartupLookups(
    SerfNode node,
    Func<IReadOnlyList<string>> addresses,
    Action<IReadOnlyList<string>, Action<IReadOnlyList<JoinTarget>, Instant>> resolve) : ILoopTimer
{
    // The delay is this fraction of the time since the start, within the limits below.
    private const int DelayDivisor = 8;

    // In a larger cluster the delay grows in proportion, so that the load on the name server does not.
    private const double MemberCountMax = 16;

    // A lookup whose question was lost waits for seconds, so the next ones do not wait for it.
    private const int PendingCountMax = 3;

    private static readonly TimeSpan _delayMin = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan _delayMax = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan _duration = TimeSpan.FromMinutes(1);

    private Instant _startedAt;
    private int _pendingCount;

    public Instant NextDeadline { get; private set; } = Instant.Never;

    public void Start(Instant now)
    {
        _startedAt = now;
        NextDeadline = Names().Count > 0 ? now + _delayMin : Instant.Never;
    }

    public void Advance(Instant now)
    {
        if (NextDeadline > now)
        {
            return;
        }

        bool isAlive = node.State == LifecycleState.Alive;
        NextDeadline = isAlive ? NextAfter(now) : Instant.Never;
        if (isAlive && _pendingCount < PendingCountMax)
        {
            _pendingCount++;
            resolve(Names(), Join);
        }
    }

    private List<string> Names() =>
        addresses().Where(static text => !JoinAddress.CanAnswerAtOnce([text], defaultPort: 1)).ToList();

    private void Join(IReadOnlyList<JoinTarget> targets, Instant now)
    {
        _pendingCount--;
        node.JoinSeeds(targets, now, isQuiet: true);
    }

    private Instant NextAfter(Instant now)
    {
        TimeSpan age = now - _startedAt;
        TimeSpan delay = TimeSpan.FromTicks(Math.Clamp(age.Ticks / DelayDivisor, _delayMin.Ticks, _delayMax.Ticks))
            * Math.Max(1, node.Swim.AliveCount / MemberCountMax);

        // The last lookup is at the end of the minute, also in a large cluster.
        return age < _duration ? Instant.Min(now + delay, _startedAt + _duration) : Instant.Never;
    }
}
