using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Delivery;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Simulation.Checkers;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Nodes;

// Those who follow the members by their events: one at once, a load balancer, and one that is always far behind.
internal sealed partial class SimHost
{
    // The list is compared now and then when no event came, too: a change may lack its event.
    private const int CallsBetweenViews = 256;

    private readonly MemberViewChecker _view = new();
    private readonly MemberViewChecker _balancerView = new(hearsAll: false);
    private readonly MemberViewChecker _lateView = new();
    private readonly MemberBacklog _late = new(Limits.LateMemberCountMax);

    // Before any coalescing.
    private readonly Dictionary<ByteString, SerfEventKind> _lastEvents = new(ByteString.Comparer);
    private int _callCount;
    private bool _isTold;

    /// <summary>The last such event has said that the member is there.</summary>
    public bool WasToldAlive(ByteString name) =>
        _lastEvents.TryGetValue(name, out SerfEventKind kind) && kind is SerfEventKind.MemberJoin or SerfEventKind.MemberUpdate;

    public void Observe(SerfEventKind kind, MemberInfo member) => _lastEvents[member.Name] = kind;

    /// <summary>The member has been in the node's list since its start.</summary>
    public bool HasListed(MemberInfo member) => _lastEvents.ContainsKey(member.Name);

    private bool IsUnreaped(MemberInfo member) =>
        _lastEvents.TryGetValue(member.Name, out SerfEventKind kind) && kind != SerfEventKind.MemberReap;

    private void Hear(MemberEvent memberEvent)
    {
        _world.Report.See(memberEvent.Kind switch
        {
            SerfEventKind.MemberJoin => CoveragePoint.MemberJoin,
            SerfEventKind.MemberLeave => CoveragePoint.MemberLeave,
            SerfEventKind.MemberFailed => CoveragePoint.MemberFailed,
            SerfEventKind.MemberUpdate => CoveragePoint.MemberUpdate,
            _ => CoveragePoint.MemberReap,
        });
        Require(_view.Observe(memberEvent));
        Require(_balancerView.Observe(memberEvent));
        _late.Add(memberEvent);
        _isTold = true;
    }

    private void CheckViews()
    {
        if (++_callCount % CallsBetweenViews != 0 && !_isTold)
        {
            return;
        }

        if (Serf.HoldsMemberEvents)
        {
            return;
        }

        _isTold = false;

        // An overdue server has left the table, but stays in the list of those who have heard of it.
        IReadOnlyList<MemberInfo> members = [.. Serf.Members(), .. Serf.FailedBefore(_world.Now).FindAll(IsUnreaped)];
        Require(_view.Compare(members));
        Require(_balancerView.Compare(members));
        if (_callCount % CallsBetweenViews != 0)
        {
            return;
        }

        foreach (MemberEvent memberEvent in _late.Take())
        {
            Require(_lateView.Observe(memberEvent));
        }

        Require(_lateView.Compare(members));
    }
}
