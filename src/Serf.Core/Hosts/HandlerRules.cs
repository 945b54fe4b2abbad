using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Rpc.Server;

namespace Serf.Hosts;

/// <summary>The settings of an agent that concern its handlers. A reload may change them.</summary>
/// <param name="Rules">The configured handlers.</param>
internal sealed record HandlerSettings(IReadOnlyList<HandlerRule> Rules)
{
    public Signers Signers { get; init; } = Signers.None;

    /// <summary>The longest run of a handler that sets no limit; zero for none.</summary>
    public TimeSpan Timeout { get; init; }

    /// <summary>How many handlers may run at the same time, not counting workers.</summary>
    public int Concurrency { get; init; } = Limits.HandlerCountMax;

    /// <inheritdoc cref="IClientRules.RetryCount"/>
    public int RetryCount { get; init; }

    /// <summary>A stopping agent waits at least this long for running jobs.</summary>
    public TimeSpan LeaveTimeout { get; init; }

    public List<ByteString> SharedQueues { get; init; } = [];
}

/// <summary>
/// Tells the node and the handler thread which handlers the agent has: the configured ones, and those of its clients.
/// On the node thread, or before it starts.
/// </summary>
internal sealed class HandlerRules(AgentHost host, SignatureGate gate) : IClientRules
{
    // For each stream that has any: the events that handlers in its client receive.
    private readonly List<List<EventFilter>> _streamFilters = [];
    private HandlerSettings _settings = new([]);

    /// <summary>The clients that take jobs. A reload keeps them.</summary>
    public List<HandlerRule> ClientRules { get; private set; } = [];

    public int RetryCount => _settings.RetryCount;

    public void Apply(HandlerSettings settings)
    {
        _settings = settings;
        gate.Signers = settings.Signers;
        host.Node.AnnounceSigners(host.Now);
        Update();
    }

    public void SetClientRules(List<HandlerRule> rules)
    {
        ClientRules = rules;
        Update();
    }

    /// <summary>A handler has come or gone.</summary>
    public void Update()
    {
        List<HandlerRule> all = All();
        Announce();
        host.Leave.Configure(_settings, all);
        host.Handlers.Configure(all);
    }

    /// <inheritdoc cref="IClientAgent.SetHandlers"/>
    public void SetStreamFilters(List<EventFilter> filters, bool isOpen)
    {
        _streamFilters.Remove(filters);
        if (isOpen)
        {
            _streamFilters.Add(filters);
        }

        Announce();
    }

    private List<HandlerRule> All() => [.. _settings.Rules, .. ClientRules, .. host.Applications?.Rules ?? []];

    private void Announce()
    {
        List<HandlerRule> all = All();
        _streamFilters.ForEach(filters => filters.ForEach(filter => all.Add(new(filter, ""))));
        host.Node.Jobs.WorkQueue.SetTimeouts(all, _settings.Timeout, host.Now);
        host.Node.Jobs.WorkQueue.Configure(all, _settings.Concurrency, host.Now);
        host.Node.Jobs.WorkQueue.SetShared(_settings.SharedQueues, host.Now);
    }
}
