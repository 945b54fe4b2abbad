using System;
using System.Collections.Generic;
using Serf.Agent.Api.Rpc;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Agent.State;
using Serf.Cluster;
using Serf.Host;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Rpc.Server;
using Serf.Wire.Messages;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Agent.Api;

/// <summary>The requests of clients that need the program's configuration, files or log. On the node thread.</summary>
internal sealed class ProgramApi(
    AgentOptions options, ProgramHost program, AgentTags tags, LiveSettings settings, ReloadRequests reloads,
    AgentStats stats, AgentLog log)
    : ClientApi(program), IClientAgent
{
    private readonly Dictionary<RpcSession, LogFollower> _logFollowers = [];

    /// <summary>Set before the first client connects.</summary>
    public DashboardReply Dashboard { get; set; } = DashboardReply.None;

    IReadOnlyList<KeyValuePair<string, List<string>>> IClientAgent.ProtectedNames => settings.Protection.Names;

    IReadOnlyList<string> IClientAgent.CommandSigners => settings.Protection.Commands;

    public override ByteString AuthKey { get; } = ByteString.FromText(options.Get(Settings.RpcAuth));

    ByteString IClientAgent.ReadAuthKey { get; } = ByteString.FromText(options.Get(Settings.RpcReadAuth));

    public override IReadOnlyList<Section> Stats() => stats.Sections(RejectedEventCount);

    void IClientAgent.Reload(Action<ReloadReply, Instant> onCompleted) =>
        reloads.Add(onCompleted, MonotonicClock.Now);

    void IClientAgent.HoldTags(CallCompleted onCompleted, RpcSession holder, Tags parts) =>
        tags.Hold(holder, parts, MonotonicClock.Now, onCompleted);

    void IClientAgent.ReleaseTags(RpcSession holder) => tags.Release(holder);

    void IClientAgent.Invite(InviteRequest request, Action<string?, InviteReply> onCompleted) =>
        program.Invites!.Change(request, onCompleted);

    void IClientAgent.RecordDropped() => stats.CountDroppedRecord();

    void IClientAgent.AttachLog(RpcSession session)
    {
        LogFollower follower = new(session, program.Loop.Mailbox);
        _logFollowers.Add(session, follower);
        log.History.Subscribe(follower.Accept);
    }

    void IClientAgent.DetachLog(RpcSession session)
    {
        if (_logFollowers.Remove(session, out LogFollower? follower))
        {
            follower.Stop();
            log.History.Unsubscribe(follower.Accept);
        }
    }

    protected override void ChangeTags(Func<Tags, Tags> change, CallCompleted onCompleted) =>
        tags.Set(() => change(tags.Own), MonotonicClock.Now, onCompleted);
}
