using System;
using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Deploys.Kept;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Top;

/// <summary>The state of a cluster at one moment, as one agent sees it.</summary>
/// <param name="Node">The agent's name.</param>
/// <param name="Members">Ordered by name.</param>
/// <param name="Handlers">Null if the agent does not report them, like HashiCorp Serf.</param>
/// <param name="EventRate">User events per second since the previous state; null if unknown.</param>
internal sealed record TopState(
    string Node, List<RpcMember> Members, IReadOnlyList<HandlerState>? Handlers, double? EventRate)
{
    /// <summary>The last user events, the newest first.</summary>
    public List<TopEvent> Events { get; init; } = [];

    /// <summary>Why the node is not ready; null if it is, or if the agent does not report it.</summary>
    public string? NotReadyReason { get; init; }

    /// <summary>The voters whose absence blocks <c>serf once</c>; null if it is not blocked.</summary>
    public string? MissingVoters { get; init; }

    /// <summary>The members with a wrong clock, each with a sentence.</summary>
    public Tags ClockErrors { get; init; } = Tags.Empty;

    /// <summary>The members that cannot write, each with its error.</summary>
    public Tags DiskErrors { get; init; } = Tags.Empty;

    /// <summary>The work queues; the default if the agent does not report them.</summary>
    public QueueList Queues { get; init; }

    /// <summary>Null if the agent does not report them.</summary>
    public AlarmReport? Alarms { get; init; }

    /// <summary>The kept names; empty if the agent does not report their versions.</summary>
    public List<KeptStatus> Kept { get; init; } = [];

    /// <summary>Something needs attention.</summary>
    public bool IsBad => Alarms is { Alarms.Count: > 0 };

    /// <summary>Nothing needs attention, and no member has kept silent about that.</summary>
    public bool IsOk => !IsBad && Alarms is not { Unanswered.Count: > 0 };

    public long WaitingCount
    {
        get
        {
            long count = 0;
            foreach (HandlerState handler in Handlers ?? [])
            {
                count += handler.Waiting;
            }

            return count;
        }
    }

    /// <summary>HashiCorp Serf has no alarms, so the agent's rules for members are applied to its answers.</summary>
    public TopState WithMemberAlarms()
    {
        if (Alarms is not null)
        {
            return this;
        }

        List<Alarm> alarms = new MemberAlarms(Node)
        {
            NotReadyReason = NotReadyReason,
            IsLeaving = NotReadyReason == RpcNames.Leaving,
            Missing = Gone.FindAll(static member => member.IsExpected).ConvertAll(
                static one => new MissingMember($"{one.Name}", one.Status == "failed", one.Since, one.Reason)),
            DiskErrors = FaultsOf(DiskErrors),
            WrongClocks = FaultsOf(ClockErrors),
            MissingVoters = MissingVoters,
        }.List();
        return alarms.Count == 0 ? this : this with { Alarms = new(alarms, []) };
    }

    private static List<KeyValuePair<string, string>> FaultsOf(Tags faults)
    {
        List<KeyValuePair<string, string>> list = [];
        foreach ((ByteString member, ByteString text) in faults.Entries)
        {
            list.Add(new($"{member}", $"{text}"));
        }

        return list;
    }

    /// <summary>Member counts by status. Zero counts are omitted, except for alive.</summary>
    /// <param name="isByCondition">Counts stopped and vanished members apart.</param>
    public SortedDictionary<string, int> Counts(bool isByCondition)
    {
        SortedDictionary<string, int> counts = new(StringComparer.Ordinal) { ["alive"] = 0 };
        foreach (RpcMember member in Members)
        {
            string status = isByCondition ? member.Condition : member.Status;
            counts[status] = counts.GetValueOrDefault(status) + 1;
        }

        return counts;
    }

    public List<RpcMember> Alive => Members.FindAll(static member => member.Status == "alive");

    /// <summary>The members that are not alive, the latest change first.</summary>
    public List<RpcMember> Gone
    {
        get
        {
            List<RpcMember> gone = Members.FindAll(static member => member.Status != "alive");
            gone.Sort(static (left, right) => right.Since.CompareTo(left.Since));
            return gone;
        }
    }
}
