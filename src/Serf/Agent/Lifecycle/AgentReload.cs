using System;
using System.Collections.Generic;
using Serf.Agent.Api;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Logging;
using Serf.Agent.Signing;
using Serf.Formats.Text;
using Serf.Jobs.Agent;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Wire.Crypto;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// One reload of the configuration (docs/operations.md#reload). It begins on the main thread. The node thread
/// reports the result, which may have to wait for the tags file.
/// </summary>
internal sealed class AgentReload(SerfAgent agent, AgentLog log)
{
    private const string Failure = "Failed to reload configs";
    private const string TagsFailure = "Failed to update tags: ";
    private const string KeysDiffer = "The keyring file does not have the keys that are in use. It takes "
        + "effect at the next start only; to change the keys now, use 'serf keys'";

    private readonly List<string> _errors = [];
    private readonly List<string> _warnings = [];

    /// <param name="started">The settings that the agent was started with.</param>
    /// <returns>The configuration in effect: the current one if the new one has an error.</returns>
    public AgentOptions Run(AgentArguments arguments, AgentOptions current, AgentConfig started)
    {
        Action<ReloadReply, Instant> response = agent.ReloadRequests.Take();
        log.Console.Output("Reloading configuration...");
        Keyring? keys = LoadKeys(started);
        if (Load(arguments, current, keys) is not { } options)
        {
            agent.RejectReload(ReloadReply.Of(ReloadReply.Failed, _errors, _warnings), response);
            return current;
        }

        foreach (AgentWarning warning in options.Warnings)
        {
            log.Console.Warning(warning.Line);
            _warnings.Add(warning.Text);
        }

        // Before the log level changes: the same reload may raise it.
        SignerReview.Of(options, current).ForEach(warning => Warn(_warnings, warning));
        SetRpcAccess(options);
        SetLogLevel(options);
        if (options.Config.NeedingRestart(started) is { Count: > 0 } changed)
        {
            string list = string.Join(", ", changed);
            Warn(_errors, "Changed settings that take effect at the next start only: " + list);
        }

        if (started.Has(Settings.TagsFile) && !options.Tags.Entries.IsEmpty)
        {
            Warn(_errors, "The configured tags were not applied, because this agent has a tags file. Use 'serf tags', "
                + "or remove tags_file and restart: an agent does not start with both");
        }

        agent.Handlers.ReplaceWorkers();
        agent.Reload(
            options,
            warning => Warn(_warnings, warning),
            error => log.Console.Error(TagsFailure + error),
            rejection =>
            {
                if (started.Has(Settings.KeyringFile) && !agent.LiveSettings.Uses(keys))
                {
                    Warn(_errors, KeysDiffer);
                }

                List<string> errors = rejection is null ? _errors : [.. _errors, TagsFailure + rejection];
                string result = errors.Count == 0 ? ReloadReply.Ok : ReloadReply.Partial;
                agent.CompleteReload(ReloadReply.Of(result, errors, _warnings), response);
            });
        return options;
    }

    /// <returns>Null without keys, and if their file cannot be used.</returns>
    private static Keyring? LoadKeys(AgentConfig started)
    {
        try
        {
            List<byte[]> keys = GossipKeys.Parse(started.Get(Settings.EncryptKey));
            return GossipKeys.Load(keys, started.Get(Settings.KeyringFile), new WarningLog()).ToKeyring();
        }
        catch (SerfException)
        {
            return null;
        }
    }

    /// <returns>Null if the configuration cannot be used.</returns>
    private AgentOptions? Load(AgentArguments arguments, AgentOptions current, Keyring? keys)
    {
        try
        {
            AgentOptions options = AgentOptions.Load(arguments, AgentMachine.Local);
            GossipKeys.CheckSigners(options, keys);
            SharedQueues.ThrowIfAdded(current.Config, options.Config);
            if (agent.HasStore || options.NeedOfStore is not { } need)
            {
                return options;
            }

            _errors.Add(need + "; set one and restart");
            log.Console.Error($"{Failure}: {_errors[0]}");
        }
        catch (SerfException exception)
        {
            _errors.Add(exception.Message);
            log.Console.Error(exception.Message);
            if (exception.Hint is { } hint)
            {
                _errors.Add(hint);
                log.Write(LogLevel.Err, "agent: " + hint);
            }

            log.Console.Error(Failure);
        }

        return null;
    }

    private void SetRpcAccess(AgentOptions options)
    {
        try
        {
            if (agent.SetRpcAccess(options) && SocketAccess.RpcWarning(options) is { } warning)
            {
                Warn(_warnings, warning);
            }
        }
        catch (SerfException exception)
        {
            Warn(_errors, "Failed to apply rpc_group and rpc_mode: " + exception.Message);
        }
    }

    private void SetLogLevel(AgentOptions options)
    {
        if (LogLevels.Parse(options.Get(Settings.LogLevel), out LogLevel level) is { } error)
        {
            _errors.Add(error);
            log.Console.Error(error);
        }
        else
        {
            log.Level = level;
        }
    }

    private void Warn(List<string> list, string text)
    {
        list.Add(text);
        log.Write(LogLevel.Warn, "agent: " + text);
    }
}
