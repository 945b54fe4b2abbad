using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cluster.Signing;
using Serf.Native.Front;
using Serf.Primitives;

namespace Serf.Native;

/// <summary>The settings of an embedded node. They are read once, at its start.</summary>
public sealed class SerfNodeOptions
{
    // No property, because the configuration binder cannot bind it.
    private ClusterHooks _hooks = ClusterHooks.Default;

    /// <summary>
    /// Unique in the cluster. The default is the host name and the port, with the address between them if the node
    /// binds to a single one.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>
    /// The address for gossip over UDP and TCP: <c>host</c> or <c>host:port</c>. The default port is 7946, and 0
    /// selects a free one.
    /// </summary>
    public string Bind { get; set; } = "0.0.0.0";

    /// <summary>The address that other members use. The default is the bound one, or a private one.</summary>
    public string? Advertise { get; set; }

    /// <summary>
    /// Addresses of members, which the node tries in the background until one answers. The default port is its own,
    /// or 7946 if the system has selected that.
    /// </summary>
    public IList<string> Join { get; } = [];

    /// <summary>The pause between two attempts to join. The default is 5 seconds.</summary>
    public TimeSpan RetryInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// For how long after the start events, queries and claims wait for the first join: 15 seconds by default. After
    /// that they fail with <see cref="ClusterError.JoinFailed"/> until the node has joined. A node that has found
    /// itself in <see cref="Join"/> may be the first one, and runs them alone instead.
    /// </summary>
    public TimeSpan JoinTimeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// The tags at the start: at most 507 bytes when encoded, less 24 with a <see cref="Lifetime"/>. Leave 18 more
    /// bytes, or <c>serf run</c> takes the node for an agent.
    /// </summary>
    public IDictionary<string, string> Tags { get; } = new Dictionary<string, string>();

    /// <summary>
    /// The gossip key in Base64, as <c>serf keygen</c> prints it; or several with commas, the primary one first; or the
    /// content of an agent's keyring file. Required unless the node binds to a loopback address or sets
    /// <see cref="AllowUnencrypted"/>. With a <see cref="DataDirectory"/>, a key that was removed stays removed.
    /// </summary>
    public string? EncryptionKey { get; set; }

    /// <summary>Runs without a key. Any host that reaches the port can then join and send events.</summary>
    public bool AllowUnencrypted { get; set; }

    /// <summary>
    /// The content of a key file from <c>serf keygen -sign</c>, without a passphrase. With a key, all events, jobs and
    /// queries are signed. Members that run HashiCorp Serf run no handler for those.
    /// </summary>
    public string? SigningKey { get; set; }

    /// <summary>The path of such a file, in place of <see cref="SigningKey"/>.</summary>
    public string? SigningKeyFile { get; set; }

    /// <summary>
    /// How long after it was signed an event or a job may start on the nodes that check its signature: 24 hours by
    /// default, and at most 194 days.
    /// </summary>
    public TimeSpan SignatureLifetime { get; set; } = Signature.EventLimit;

    /// <summary>
    /// Keeps the known members, rotated keys and votes across restarts. Each node needs its own directory.
    /// <see cref="ISerfCluster.TryClaimAsync"/> requires one.
    /// </summary>
    public string? DataDirectory { get; set; }

    /// <summary>The label of the cluster. Nodes with another label are ignored.</summary>
    public string? Label { get; set; }

    /// <summary>The timings of gossip and failure detection. Use the same on all members.</summary>
    public NetworkProfile Profile { get; set; }

    /// <summary>Whether other members expect this node back when it is absent.</summary>
    public MemberLifetime Lifetime { get; set; }

    /// <summary>
    /// The bytes of an encoded event that this node sends, at most 9,216. Unless you set it, the limit is 512 while
    /// HashiCorp Serf is a member.
    /// </summary>
    public int EventSizeLimit
    {
        get => GivenEventSizeLimit ?? Limits.UserEventSizeMax;
        set => GivenEventSizeLimit = value;
    }

    internal int? GivenEventSizeLimit { get; private set; }

    /// <summary>The bytes of an encoded query that this node sends: 1,024 by default, and at most a packet.</summary>
    public int QuerySizeLimit { get; set; } = 1024;

    /// <summary>
    /// Receives the log. Without this, warnings and errors go to standard error. The hosting package always uses the
    /// log of the host.
    /// </summary>
    /// <param name="write">Runs on the thread pool, for one line at a time.</param>
    /// <param name="level">The least important lines that are written.</param>
    /// <returns>These options.</returns>
    public SerfNodeOptions LogTo(Action<string> write, TraceLevel level = TraceLevel.Info)
    {
        _hooks = ClusterHooks.ForLines(write, level);
        return this;
    }

    internal ClusterHooks Hooks() => _hooks;

    /// <exception cref="ArgumentException">An option is invalid.</exception>
    internal CallSigner NewSigner(TimeProvider clock) => new(SigningKey, SigningKeyFile, SignatureLifetime, clock);
}

/// <summary>What the absence of a node means to the other members.</summary>
public enum MemberLifetime
{
    /// <summary>It is expected back after a failure, but not after its disposal.</summary>
    Unspecified,

    /// <summary>
    /// It is expected back after its disposal too, as with the agent's <c>returns_after_stop</c>. To retire it, call
    /// <see cref="ISerfCluster.ForceLeaveAsync"/> on another member.
    /// </summary>
    Lasting,

    /// <summary>It is never expected back, as with the agent's <c>ephemeral</c>.</summary>
    Ephemeral,
}

/// <summary>Timings for a kind of network, as the agent's <c>-profile</c>.</summary>
public enum NetworkProfile
{
    /// <summary>One data center.</summary>
    Lan,

    /// <summary>Slow or lossy links.</summary>
    Wan,

    /// <summary>One machine.</summary>
    Local,
}
