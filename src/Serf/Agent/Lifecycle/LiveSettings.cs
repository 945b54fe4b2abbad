using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cluster.Handlers;
using Serf.Formats.Json;
using Serf.Hosts;
using Serf.Jobs.Agent;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// The settings that a reload can change, and the result of the last reload. On the node thread, or before it
/// starts.
/// </summary>
/// <param name="keyring">The node's keys; null for none.</param>
internal sealed class LiveSettings(AgentOptions started, ProgramHost host, Keyring? keyring, ILog log)
{
    private AgentOptions _options = started;

    /// <summary>The configured handlers.</summary>
    public IReadOnlyList<HandlerRule> HandlerRules => _options.EventHandlers;

    public Protection Protection { get; private set; } = new(started);

    /// <summary>The section <c>reload</c> of the statistics; null before the first reload.</summary>
    public Tags? LastReload { get; private set; }

    /// <summary>Applies the signers and the handlers.</summary>
    public void Apply(AgentOptions options, Protection protection)
    {
        _options = options;
        host.Handlers.SetRetries(options.HandlerRetries);
        host.Handlers.SetLimits(options.Get(Settings.HandlerTimeout), options.Config.HandlerConcurrency);
        host.Rules.Apply(new HandlerSettings(options.EventHandlers)
        {
            Signers = options.Signers,
            Timeout = options.Get(Settings.HandlerTimeout),
            Concurrency = options.Config.HandlerConcurrency ?? Limits.HandlerCountMax,
            RetryCount = options.HandlerRetries.Count,
            LeaveTimeout = options.Config.Has(Settings.LeaveTimeout) ? options.Get(Settings.LeaveTimeout) : default,
            SharedQueues = SharedQueues.NamesIn(options.Config),
        });
        Protection = protection;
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
}
