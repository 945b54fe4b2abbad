using Serf.Cluster.Handlers;

namespace Serf.Rpc.Server;

/// <summary>The agent's side of the clients that run jobs. Calls take effect in their order.</summary>
internal interface IJobClients
{
    /// <summary>Makes a client a handler. It gets its first job after this call has returned.</summary>
    /// <returns>Null, or the reason for the refusal.</returns>
    string? Add(JobClient client, EventFilter queue, string name, HandlerOptions options);

    void Finish(int run, RunOutcome outcome);

    /// <summary>The client wants no further job.</summary>
    void Stop(JobClient client);

    /// <summary>The connection has ended. The open runs go to other workers.</summary>
    void Remove(JobClient client);
}
