using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Fixtures;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Diagnostics;

namespace Serf.Jobs.Tests.Rpc;

/// <summary>An agent without members, whose queues write down their calls.</summary>
internal sealed class FakeJobsHost : IJobsHost
{
    public List<string> Calls { get; } = [];

    public CannedQueues Queues => field ??= new(Calls);

    public IJobQueues Jobs => Queues;

    public ILog Log { get; } = new ListLog([]);

    public IReadOnlyList<MemberInfo> Members() => [];

    public void Publish(EventRequest request, Action<EventReceipt, EventRejection?> sent) =>
        throw new NotSupportedException();
}
