using Serf.Cluster.Handlers;

namespace Serf.Jobs.Rpc;

/// <summary>
/// The agent's side of the clients that handle events. Their runs end through <see cref="IJobClients.Finish"/>. Calls
/// take effect in their order.
/// </summary>
internal interface IApplications : IClientRegistry
{
    /// <summary>Connects a client to the handler that it names. It gets no run before this call has returned.</summary>
    /// <returns>Null, or the reason for the refusal.</returns>
    string? Add(JobClient client, EventFilter filter, HandlerOptions options, in WorkRequest request);

    /// <param name="isHandled">False if the client gives the gap back.</param>
    void FinishGap(JobClient client, bool isHandled);
}
