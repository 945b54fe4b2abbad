using System;
using Serf.Agent.Configuration;
using Serf.Agent.Discovery;
using Serf.Agent.Handlers;
using Serf.Agent.Handlers.Output;
using Serf.Agent.Health;
using Serf.Agent.Keys;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Output;
using Serf.Cluster.Signing;
using Serf.Host;
using Serf.Hosts;
using Serf.Http;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Setup.Agent;
using Serf.Wire.Crypto;

namespace Serf.Agent;

/// <summary>The host of the program's node: it has the joins, the handler processes and the keyring file.</summary>
internal sealed class ProgramHost : AgentHost, ISerfEffects
{
    private readonly AgentNotices _notices;
    private volatile HttpServer? _http;

    /// <param name="port">The gossip port that is bound.</param>
    public ProgramHost(
        AgentOptions options, NodeLoop loop, HostSetup setup, AgentStore? store, SignatureGate gate, AgentLog log,
        AgentNotices notices, ushort port, Func<ProgramHost, HandlerRunner> newHandlers)
        : base(loop, setup, store, gate)
    {
        (Loop, _notices) = (loop, notices);
        KeyringWriter = options.Get(Settings.KeyringFile) is { Length: > 0 } path
            ? new KeyringWriter(text => SaveKeys(options, path, text), saved => loop.Mailbox.PostAtOnce(saved))
            : null;
        Joins = new AgentJoins(options, Node, loop, log, notices, port);
        Handlers = newHandlers(this);
        Leave.Retiring += () => notices.Post(new AgentNotice(AgentNoticeKind.Retiring));
        Leave.Retired += () => notices.Post(new AgentNotice(AgentNoticeKind.Shutdown));
    }

    public NodeLoop Loop { get; }

    public override AgentJoins Joins { get; }

    public override HandlerRunner Handlers { get; }

    public HandlerFailures HandlerFailures { get; } = new();

    /// <summary>Set before the node starts.</summary>
    public InviteRegistry? Invites { get; set; }

    /// <summary>Null without a keyring file.</summary>
    public KeyringWriter? KeyringWriter { get; }

    /// <summary>Null until the HTTP port is open. Any thread may read it.</summary>
    public HttpServer? Http => _http;

    bool ISerfEffects.HasKeyringFile => KeyringWriter is not null;

    IOutputStore? ISerfEffects.Outputs => field ??= new OutputReader(Handlers, Loop);

    /// <summary>Publishes all later events to the feeds of the server.</summary>
    public void Attach(HttpServer server)
    {
        server.Feeds.Gate = Gate;
        server.Feeds.OwnTags = () => Node.Tags;
        server.Feeds.Begin();
        (_http, Recorder.Feeds) = (server, server.Feeds);
    }

    public override void MemberChanged(SerfEventKind kind, MemberInfo member)
    {
        base.MemberChanged(kind, member);
        if (kind == SerfEventKind.MemberJoin && Invites is { IsEmpty: false })
        {
            Invites.OnMemberJoined(member.Name);
        }
    }

    public override void NameLost()
    {
        Log.Write(LogLevel.Warn, "agent: Serf shutdown detected, quitting");
        _notices.Post(new AgentNotice(AgentNoticeKind.Shutdown));
    }

    void ISerfEffects.SaveKeyring(Keyring keyring, Action<string?, Instant> onSaved, Instant now)
    {
        if (KeyringWriter is null)
        {
            onSaved(null, now);
        }
        else
        {
            KeyringWriter.Save(keyring, onSaved, now);
        }
    }

    // Disk thread. Without a lifetime the node keeps only the files of HashiCorp Serf.
    private string? SaveKeys(AgentOptions options, string path, string text)
    {
        if (options.Config.Lifetime != NodeLifetime.Unspecified && RemovedKeys.Record(path, text) is { } warning)
        {
            Log.Write(LogLevel.Warn, "agent: " + warning);
        }

        return GossipKeys.Save(path, text);
    }
}
