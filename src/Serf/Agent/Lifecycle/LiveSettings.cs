using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Handlers;
using Serf.Agent.Signing;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Host;
using Serf.Jobs.Agent;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// The settings that a reload can change, and the result of the last reload. On the node thread, or before it
/// starts.
/// </summary>
/// <param name="keyring">The node's keys; null for none.</param>
internal sealed class LiveSettings(
    AgentOptions started, SerfNode node, HandlerRunner handlers, SignatureGate gate, GracefulLeave leave,
    Keyring? keyring, ILog log) : IClientRules
{
    // For each stream that has any: the events that handlers in its client receive.
    private readonly List<List<EventFilter>> _streamFilters = [];
    private AgentOptions _options = started;

    /// <summary>The configured handlers.</summary>
    public IReadOnlyList<HandlerRule> HandlerRules => _options.EventHandlers;

    /// <summary>The clients that take jobs. A reload keeps them.</summary>
    public List<HandlerRule> ClientRules { get; private set; } = [];

    public int RetryCount => _options.HandlerRetries.Count;

    /// <summary>The event handlers of applications. They take effect with the next change.</summary>
    public List<HandlerRule> ApplicationRules { get; set; } = [];

    public Protection Protection { get; private set; } = new(started);

    /// <summary>The section <c>reload</c> of the statistics; null before the first reload.</summary>
    public Tags? LastReload { get; private set; }

    /// <summary>Applies the signers and the handlers.</summary>
    public void Apply(AgentOptions options, Protection protection)
    {
        _options = options;
        gate.Signers = options.Signers;
        node.AnnounceSigners(MonotonicClock.Now);
        handlers.SetRetries(options.HandlerRetries);
        handlers.SetLimits(options.Get(Settings.HandlerTimeout), options.Get(Settings.HandlerConcurrency));
        SetClientRules(ClientRules);
        Protection = protection;
    }

    public void SetClientRules(List<HandlerRule> rules)
    {
        ClientRules = rules;
        List<HandlerRule> all = [.. HandlerRules, .. rules, .. ApplicationRules];
        Announce();
        leave.Configure(_options, all);
        handlers.Configure(all);
    }

    public void SetApplicationRules(List<HandlerRule> rules)
    {
        ApplicationRules = rules;
        SetClientRules(ClientRules);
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

    /// <summary>Whether the node has exactly these keys, and the same primary one.</summary>
    public bool Uses(Keyring? keys)
    {
        bool isSame = keys is not null && keyring?.Count == keys.Count
            && keys.KeyAt(0).SequenceEqual(keyring.KeyAt(0));
        for (int index = 1; isSame && index < keys!.Count; index++)
        {
            isSame = keyring!.Has(keys.KeyAt(index));
        }

        return isSame;
    }

    /// <summary>Logs and records the result of a reload.</summary>
    public void RecordReload(ReloadReply reply)
    {
        string errors = string.Join("; ", reply.Errors).Replace("\n\n", " ", StringComparison.Ordinal);
        (LogLevel level, string text) = reply.Result switch
        {
            ReloadReply.Ok => (LogLevel.Info, "Reload complete"),
            ReloadReply.Partial => (LogLevel.Warn, "Reload incomplete: " + errors),
            _ => (LogLevel.Err, "Reload failed, the previous configuration stays in effect: " + errors),
        };
        log.Write(level, "agent: " + text);

        // No messages: they may quote configuration files, and the read-only token sees the statistics.
        LastReload = AgentOptions.ToTags(
        [
            new("result", reply.Result),
            new("time", Timestamps.Text(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())),
            new("warnings", $"{reply.Warnings.Count}"),
        ]);
    }

    private void Announce()
    {
        List<HandlerRule> all = [.. HandlerRules, .. ClientRules, .. ApplicationRules];
        _streamFilters.ForEach(filters => filters.ForEach(filter => all.Add(new(filter, ""))));
        node.Jobs.WorkQueue.SetTimeouts(all, _options.Get(Settings.HandlerTimeout), MonotonicClock.Now);
        node.Jobs.WorkQueue.Configure(all, _options.Get(Settings.HandlerConcurrency), MonotonicClock.Now);
        node.Jobs.WorkQueue.SetShared(SharedQueues.NamesIn(_options.Config), MonotonicClock.Now);
    }
}
