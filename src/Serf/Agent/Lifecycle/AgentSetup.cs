using System;
using System.Collections.Generic;
using Serf.Agent.Addressing;
using Serf.Agent.Api;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Keys;
using Serf.Agent.Logging;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Agent.Telemetry;
using Serf.Formats.Text;
using Serf.Http;
using Serf.Linux.Interop;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Setup.Formats;

namespace Serf.Agent.Lifecycle;

/// <summary>
/// The startup steps that only read and check (docs/protocol/agent.md#start-up-checks). A start runs them one
/// by one, and <c>-check</c> runs all of them.
/// </summary>
internal static class AgentSetup
{
    /// <summary>Checks everything that can be checked without opening a port or writing a file.</summary>
    /// <exception cref="SerfException">The error that a start would print.</exception>
    public static AgentOptions Check(AgentArguments arguments, AgentMachine machine)
    {
        AgentOptions options = AgentOptions.Load(arguments, machine);
        try
        {
            options = Check(options, machine);
            return options with { Warnings = [.. options.Warnings, .. RootReview.Of(options, arguments.ConfigPaths)] };
        }
        catch (SerfException exception)
        {
            throw SettingErrors.Explain(exception, options.Config);
        }
    }

    private static AgentOptions Check(AgentOptions options, AgentMachine machine)
    {
        CheckLog(options);
        if (options.Get(Settings.EnableSyslog))
        {
            StartStep.Syslog.Run(() => SyslogFacility.Parse(options.Get(Settings.SyslogFacility)));
        }

        WarningLog log = new();
        AgentNetwork? network = ResolveNetwork(options, log);
        List<byte[]> encryptKeys = GossipKeys.Parse(options.Get(Settings.EncryptKey));
        _ = options.Profile;
        AgentOptions loaded = LoadTags(options, log);

        // Any key stands for those that the token will bring.
        GossipKeys keys =
            options.Admission is null ? LoadKeys(loaded, encryptKeys, log) : new([BoxKey.NewSeed()], restored: null);
        StartStep.Node.Run(() =>
        {
            SerfAgent.Validate(loaded, loaded.ToSerfOptions(), keys);
            SerfAgent.ValidateStart(loaded, network);
            AgentStore.Validate(loaded);
        });
        if (network is not null && options.Mdns.IsOn)
        {
            StartStep.Discovery.Run(() =>
                MdnsDiscovery.CreateService(options, network.Advertised(network.Bind)));
        }

        StartStep.Rpc.Run(() => CheckRpc(loaded, machine, log));
        StartStep.Http.Run(() => HttpServer.Check(loaded));
        WarnOfLateErrors(options, log);
        List<AgentWarning> review = SettingReview.Of(options.Config, keys.Exist);
        review.AddRange(LifetimeReview.Of(options));
        review.AddRange(SignerReview.Of(options).ConvertAll(static text => new AgentWarning(text)));
        return options with { Warnings = [.. options.Warnings, .. log.Warnings, .. review] };
    }

    /// <returns>The lowest level that is shown.</returns>
    /// <exception cref="SerfException">The level or the format does not exist.</exception>
    public static LogLevel CheckLog(AgentOptions options)
    {
        string format = options.Get(Settings.LogFormat);
        return LogLevels.Parse(options.Get(Settings.LogLevel), out LogLevel level) is { } error
            ? throw Settings.LogLevel.Reject(error)
            : LogFormats.IsKnown(format)
            ? level
            : throw Settings.LogFormat.Reject(
                $"Invalid log format: {format}. Valid log formats are: [text json]");
    }

    /// <returns>The options with the tags of the tags file, or with the saved changes.</returns>
    /// <exception cref="SerfException">
    /// The file cannot be read, or the configuration has tags, too.
    /// </exception>
    public static AgentOptions LoadTags(AgentOptions options, ILog log)
    {
        if (ChangedTagsFile.Of(options.Config) is { } file)
        {
            return options with { Tags = StartStep.Tags.Run(() => file.Load(options.Tags, log)), ChangedTags = file };
        }

        string path = options.Get(Settings.TagsFile);
        return path.Length == 0 ? options : options with
        {
            Tags = StartStep.Tags.Run(() => new TagsFile(path).Load(options.Tags, log)),
        };
    }

    /// <exception cref="SerfException">
    /// The keyring file cannot be read, or the configuration has a key, too.
    /// </exception>
    public static GossipKeys LoadKeys(AgentOptions options, List<byte[]> encryptKeys, ILog log)
    {
        GossipKeys keys = StartStep.Keyring.Run(() =>
            GossipKeys.Load(encryptKeys, options.Get(Settings.KeyringFile), log));
        if (keys.Exist && !options.Get(Settings.EncryptVerifyIncoming))
        {
            log.Write(
                LogLevel.Warn,
                "agent: Encryption is partial: encrypt_verify_incoming is false, so anyone who can reach the "
                + "gossip port can trigger handlers without the key");
        }

        if (keys.Exist && !options.Get(Settings.EncryptVerifyOutgoing))
        {
            log.Write(
                LogLevel.Warn,
                "agent: Encryption is partial: encrypt_verify_outgoing is false, so gossip is sent as "
                + "plaintext");
        }

        return keys;
    }

    private static void CheckRpc(AgentOptions options, AgentMachine machine, WarningLog log)
    {
        string address = options.Get(Settings.RpcAddress);
        ClientListener.Check(address);
        string? ofFile = SocketAccess.RpcWarning(options);
        if ((OpenPort.WarningOf(options, address, RpcServer.Rights) ?? ofFile) is { } warning)
        {
            log.Write(LogLevel.Warn, warning);
        }

        // No error, because the agent may run as another user than the check.
        uint group = SocketAccess.RpcGroup(options);
        if (group != Libc.KeepOwner && UnixEndPoint.HasScheme(address) && !machine.MayUseGroup(group))
        {
            log.Write(
                LogLevel.Warn,
                "The agent cannot start as this user, who is not a member of rpc_group: usermod -aG GROUP USER");
        }
    }

    /// <returns>Null if the host lacks the address: a start would wait for it.</returns>
    private static AgentNetwork? ResolveNetwork(AgentOptions options, WarningLog log)
    {
        AddressWait wait = new(TimeSpan.Zero, text => log.Write(LogLevel.Warn, text));
        try
        {
            AgentNetwork network = AgentNetwork.Resolve(options, wait);
            if (network.IsLocalOnly)
            {
                log.Write(LogLevel.Warn, network.LocalOnlyWarning);
            }

            return wait.WasMissing ? null : network;
        }
        catch (SerfException) when (wait.WasMissing)
        {
            return null;
        }
    }

    // These errors do not abort startup: the agent logs them later.
    private static void WarnOfLateErrors(AgentOptions options, WarningLog log)
    {
        if (options.Mdns is { IsOn: true, DisableIPv4: true, DisableIPv6: true })
        {
            log.Write(LogLevel.Warn, "mDNS cannot query over IPv4 or IPv6: no nodes will be found");
        }

        foreach ((string kind, TextSetting setting) in AgentTelemetry.Sinks)
        {
            string address = options.Get(setting);
            if (address.Length > 0
                && MetricConnection.Create(address, isStream: false, out _) is { } error)
            {
                log.Write(LogLevel.Warn, AgentTelemetry.SinkError(kind, error));
            }
        }
    }
}
