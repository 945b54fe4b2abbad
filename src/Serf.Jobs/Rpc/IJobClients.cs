using System;
using Serf.Cluster.Handlers;

namespace Serf.Jobs.Rpc;

/// <summary>The agent's side of the clients that run jobs. Calls take effect in their order.</summary>
internal interface IJobClients : IClientRegistry
{
    /// <summary>Makes a client a handler. It gets its first job after this call has returned.</summary>
    /// <returns>Null, or the reason for the refusal.</returns>
    string? Add(JobClient client, EventFilter queue, string name, HandlerOptions options);

    /// <summary>A client that <see cref="JobClient.Confirms"/> begins a run, and with it the run's timeout.</summary>
    void Confirm(int run);

    /// <inheritdoc cref="ClientRuns.Finish"/>
    void Finish(int run, RunOutcome? outcome, TimeSpan[] passed);

    /// <summary>A silent client gets no job, and all members learn of it.</summary>
    void SetSilent(JobClient client, bool isSilent);
}

/// <summary>The agent's side of the clients that have sent <c>work</c>.</summary>
internal interface IClientRegistry
{
    /// <summary>The client wants no further job, and at most the events that are waiting for it now.</summary>
    void Stop(JobClient client);

    /// <summary>The connection has ended. The open runs go to other clients.</summary>
    void Remove(JobClient client);
}
