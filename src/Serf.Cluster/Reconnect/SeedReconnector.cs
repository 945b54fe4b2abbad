using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Swim.PushPull;

namespace Serf.Cluster.Reconnect;

/// <summary>
/// Retries the configured join addresses that do not belong to a member: in every round while the node is
/// alone, and occasionally otherwise.
/// </summary>
internal sealed class SeedReconnector(NodeContext node, IMemberView members, JoinDialer dialer) : NodePart(node)
{
    // Rounds until the host is asked for the addresses.
    private int _roundsLeft;
    private int _next;

    // The current error has been logged. Repetitions are logged as debug lines.
    private bool _isErrorLogged;

    public void Start(Instant now)
    {
        if (Node.Options.HasSeeds)
        {
            _roundsLeft = Node.Random.Next(ReconnectSchedule.SeedRounds) + 1;
            DueAt = ReconnectSchedule.NextRound(Node, now);
        }
    }

    public override void Advance(Instant now)
    {
        DueAt = ReconnectSchedule.NextRound(Node, now);
        if (!Node.IsAlive || (--_roundsLeft > 0 && members.HasOtherAlive))
        {
            return;
        }

        // Usually all nodes know the same addresses, so in a large cluster each node has to ask less often.
        _roundsLeft = ReconnectSchedule.SeedRounds * PushPullScheduler.ScaleOf(members.Count);
        Node.Effects.SeedsWanted();
    }

    /// <summary>Joins the addresses that do not belong to a member.</summary>
    /// <param name="targets">All configured addresses, freshly resolved.</param>
    /// <param name="isQuiet">Errors are expected, and are logged as debug lines.</param>
    public void Dial(IReadOnlyList<JoinTarget> targets, bool isQuiet, Instant now)
    {
        if (!Node.IsAlive)
        {
            return;
        }

        bool isAlone = !members.HasOtherAlive;
        int free = Reconnector.ReconnectCountMax - dialer.CountOf(DialKind.Seed);
        int missing = 0;
        int first = _next;
        for (int step = 0; step < targets.Count && missing < free; step++)
        {
            int index = (first + step) % targets.Count;
            JoinTarget target = targets[index];
            if (target.Error is not null)
            {
                missing++;
                LogError(target.Error, isQuiet);
            }
            else if (target.Address != Node.Swim.Address && !dialer.IsDialling(target.Address)
                && !HasMemberAt(target.Address, isAlone) && (isAlone || Node.Requests.MayDial(now)))
            {
                missing++;
                Dial(target.Address, mayBeMember: !isAlone, isQuiet, now);
            }

            _next = index + 1;
        }

        _isErrorLogged &= missing > 0;
    }

    // The whole cluster looks for failed members anyway. A node that is alone has to try their addresses as
    // well.
    private bool HasMemberAt(in NodeAddress address, bool isAlone)
    {
        foreach (ClusterMember failed in members.Failed)
        {
            if (!isAlone && failed.Address == address)
            {
                return true;
            }
        }

        return members.HasAliveAt(address);
    }

    private void Dial(NodeAddress address, bool mayBeMember, bool isQuiet, Instant now) => dialer.Dial(
        DialKind.Seed,
        address,
        now,
        (error, isNew, _) =>
        {
            if (error is not null)
            {
                LogError($"failed to join {address}: {error}", isQuiet);
            }
            else if (isNew || !mayBeMember)
            {
                _isErrorLogged = false;
                Node.Log.Write(
                    LogLevel.Info, $"serf: Joined a configured address{(isQuiet ? "" : " again")}: {address}");
            }
        },
        mayBeMember);

    private void LogError(string reason, bool isQuiet)
    {
        Node.Log.Write(
            _isErrorLogged || isQuiet ? LogLevel.Debug : LogLevel.Info,
            "serf: A configured join address does not answer, will retry: " + reason);
        _isErrorLogged |= !isQuiet;
    }
}
