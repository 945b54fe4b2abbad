using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Api;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Json;
using Serf.Agent.Signing;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Crypto;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Agent;

// Reloads, and what the agent reports about them.
internal sealed partial class SerfAgent
{
    /// <summary>The environment variable with the path for <see cref="StartReloadSocket"/>.</summary>
    public const string ReloadSocketVariable = "SERF_RELOAD_SOCKET";

    IReadOnlyList<KeyValuePair<string, List<string>>> IClientAgent.ProtectedNames => _protection.Names;

    /// <summary>
    /// Main thread, once: opens a Unix socket on which the agent's own user can reload it, and nothing else.
    /// A service manager knows neither the address of the RPC port nor its token.
    /// </summary>
    /// <param name="path">Null or empty for none.</param>
    public void StartReloadSocket(string? path)
    {
        if (string.IsNullOrEmpty(path))
        {
            return;
        }

        try
        {
            ClientListener listener = ClientListener.Open("unix://" + path);
            RpcServer server = new(listener, this, _mailbox) { IsForReload = true };
            _reloadServer = server;
            _loop.Post(_ =>
            {
                _loop.Add(server);
                server.Start();
            });
        }
        catch (SerfException exception)
        {
            _log.Write(LogLevel.Warn, $"agent: Cannot open {ReloadSocketVariable}: {exception.Message}");
        }
    }

    /// <summary>
    /// Main thread: applies the signers, handlers, tags and retry join of a new configuration.
    /// </summary>
    /// <inheritdoc cref="State.AgentTags.Reload" path="/param"/>
    public void Reload(AgentOptions options, Action<string> failed, Action<string?> applied)
    {
        new ProtectedNamesFile(_options.Config, _log).Save(options);
        Protection protection = new(options);
        using ManualResetEventSlim done = new(false);
        _loop.Post(now =>
        {
            ConfigureHandlers(options);
            _handlerList = options.EventHandlers;
            _protection = protection;
            protection.WriteTo(_log);
            _joins.Reload(options);
            _tags.Reload(options.Tags, now, failed, applied);
            done.Set();
        });
        done.Wait();
    }

    /// <summary>Whether the node has exactly these keys, and the same primary one.</summary>
    public bool Uses(Keyring? keys)
    {
        bool isSame = keys is not null && _keyring?.Count == keys.Count
            && keys.KeyAt(0).SequenceEqual(_keyring.KeyAt(0));
        for (int index = 1; isSame && index < keys!.Count; index++)
        {
            isSame = _keyring!.Has(keys.KeyAt(index));
        }

        return isSame;
    }

    /// <summary>Main thread: ends a reload that changes nothing.</summary>
    public void RejectReload(ReloadReply reply, Action<ReloadReply, Instant> response) =>
        _loop.Post(_ => EndReload(reply, response));

    /// <summary>Logs and records the result of a reload, then passes it on.</summary>
    public void EndReload(ReloadReply reply, Action<ReloadReply, Instant> response)
    {
        string errors = string.Join("; ", reply.Errors).Replace("\n\n", " ", StringComparison.Ordinal);
        (LogLevel level, string text) = reply.Result switch
        {
            ReloadReply.Ok => (LogLevel.Info, "Reload complete"),
            ReloadReply.Partial => (LogLevel.Warn, "Reload incomplete: " + errors),
            _ => (LogLevel.Err, "Reload failed, the previous configuration stays in effect: " + errors),
        };
        _log.Write(level, "agent: " + text);

        // No messages: they may quote configuration files, and the read-only token sees the statistics.
        _lastReload = AgentOptions.ToTags(
        [
            new("result", reply.Result),
            new("time", WorkerLine.TimeText(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds())),
            new("warnings", $"{reply.Warnings.Count}"),
        ]);
        response(reply, MonotonicClock.Now);
    }

    void IClientAgent.Reload(Action<ReloadReply, Instant> onCompleted) =>
        ReloadRequests.Add(onCompleted, MonotonicClock.Now);

    // Main thread, at the start.
    private void ReviewProtection()
    {
        _protection.WriteTo(_log);
        ProtectedNamesFile file = new(_options.Config, _log);
        SignerReview.OfStart(_options, file.Load())
            .ForEach(warning => _log.Write(LogLevel.Warn, "agent: " + warning));
        file.Save(_options);
    }

    // The original has neither of these sections, so they appear only if they have content.
    private Section[] ReloadStats() => _lastReload is { } last ? [new("reload", last)] : [];

    private Section[] SignerStats() =>
        _protection.Names.Count > 0 ? [new("signers", _protection.Section)] : [];
}
