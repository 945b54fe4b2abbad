using System;
using System.Diagnostics;
using Serf.Cluster.Signing;
using Serf.Native.Client;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>The settings of a connection to a running agent. They are read once, when it is opened.</summary>
public sealed class SerfClientOptions
{
    // An instance of its own, so that it differs from the same text that a caller has set.
    private static readonly string _unset = new(AgentSearch.DefaultPort.AsSpan());

    // No property, because the configuration binder cannot bind it.
    private ClusterHooks _hooks = ClusterHooks.Default;

    /// <summary>The agent's RPC address: <c>host:port</c>, <c>unix:///path</c> or <c>local</c>.</summary>
    /// <remarks>
    /// If it is not set, or is <c>local</c>, the client tries the sockets of <c>serf init</c>,
    /// <c>/run/serf/serf.sock</c> and <c>~/.serf/serf.sock</c>, and then <c>127.0.0.1:7373</c>.
    /// </remarks>
    public string Address { get; set; } = _unset;

    internal string Target => ReferenceEquals(Address, _unset) ? AgentSearch.Local : Address;

    /// <summary>The agent's RPC token, if it has one.</summary>
    public string? Token { get; set; }

    /// <summary>
    /// How long the agent may take to accept a connection, or to show that it still responds. The default is 10 s.
    /// </summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <inheritdoc cref="SerfNodeOptions.SigningKey"/>
    public string? SigningKey { get; set; }

    /// <inheritdoc cref="SerfNodeOptions.SigningKeyFile"/>
    public string? SigningKeyFile { get; set; }

    /// <inheritdoc cref="SerfNodeOptions.SignatureLifetime"/>
    public TimeSpan SignatureLifetime { get; set; } = Signature.EventLimit;

    /// <summary>Stands for the three options above.</summary>
    internal CallSigner? Signer { get; init; }

    /// <summary>The start succeeds without an agent, after waiting for it for <see cref="Timeout"/>.</summary>
    internal bool ConnectsLater { get; init; }

    /// <summary>How long calls wait for the agent's first join. Null if they do not need it.</summary>
    internal TimeSpan? JoinTimeout { get; init; }

    /// <summary>An agent in memory, in place of <see cref="Address"/>.</summary>
    internal AgentAddress? Agent { get; init; }

    /// <summary>Has the event handlers, if the client's own feed does not.</summary>
    internal ClusterFeed? HandlerFeed { get; init; }

    /// <summary>The clock of the agent, for the pauses between questions to it.</summary>
    internal TimeProvider Time { get; init; } = TimeProvider.System;

    /// <inheritdoc cref="SerfNodeOptions.LogTo"/>
    public SerfClientOptions LogTo(Action<string> write, TraceLevel level = TraceLevel.Info)
    {
        _hooks = ClusterHooks.ForLines(write, level);
        return this;
    }

    internal ClusterHooks Hooks() => _hooks;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    internal CallSigner NewSigner() => Signer ?? new(SigningKey, SigningKeyFile, SignatureLifetime, Time);
}
