using Serf.Cluster.Rpc;
using Serf.Jobs.Copies;
using Serf.Jobs.WorkQueue;

namespace Serf.Jobs.Rpc;

/// <summary>The agent, as the clients of queues and the workers need it.</summary>
internal interface IJobsHost : IClientHost
{
    /// <summary>The work queues of the cluster.</summary>
    IJobQueues Jobs { get; }

    /// <summary>Null if clients must poll for the end of a job.</summary>
    JobEndWaits? JobEnds => null;

    /// <summary>Null if the agent keeps no files.</summary>
    PayloadReader? Payloads => null;

    /// <summary>Null if the agent has no event store.</summary>
    IJobClients? JobClients => null;

    /// <summary>Null if the agent has no event store.</summary>
    IApplications? Applications => null;
}
