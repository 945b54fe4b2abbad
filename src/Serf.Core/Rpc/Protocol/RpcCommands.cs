using Serf.Cluster.Rpc;
using Serf.Primitives;

namespace Serf.Rpc.Protocol;

/// <summary>The centre's commands (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal static class RpcCommands
{
    public static readonly RpcCommand<HandshakeRequest> Handshake = new("handshake") { IsReadOnly = true };
    public static readonly RpcCommand<AuthRequest> Auth = new("auth") { IsReadOnly = true };
    public static readonly RpcCommand<EventRequest> Event = new("event");
    public static readonly RpcCommand<ForceLeaveRequest> ForceLeave = new("force-leave");
    public static readonly RpcCommand<JoinRequest> Join = new("join", RpcResponseForm.Body);
    public static readonly RpcCommand Members = new("members", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<MembersFilteredRequest> MembersFiltered =
        new("members-filtered", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<TagsRequest> Tags = new("tags");
    public static readonly RpcCommand<StreamRequest> Stream =
        new("stream", RpcResponseForm.Opening) { IsReadOnly = true };

    /// <summary>Not read-only, because the log quotes configuration files and the input of clients.</summary>
    public static readonly RpcCommand<MonitorRequest> Monitor = new("monitor", RpcResponseForm.Opening);
    public static readonly RpcCommand<StopRequest> Stop = new("stop") { IsReadOnly = true };
    public static readonly RpcCommand Leave = new("leave");
    public static readonly RpcCommand Reload = new("reload", RpcResponseForm.Body);

    /// <summary>Fails, with the reason, unless the node has joined. Needs no token.</summary>
    public static readonly RpcCommand Ready = new("ready") { IsReadOnly = true };
    public static readonly RpcCommand<RespondRequest> Respond = new("respond");
    public static readonly RpcCommand Stats = new("stats", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<QueryRequest> Query = new("query", RpcResponseForm.Opening);
    public static readonly RpcCommand<ChangeKeysRequest> InstallKey = new("install-key", RpcResponseForm.Body);
    public static readonly RpcCommand<ChangeKeysRequest> UseKey = new("use-key", RpcResponseForm.Body);
    public static readonly RpcCommand<ChangeKeysRequest> RemoveKey = new("remove-key", RpcResponseForm.Body);
    public static readonly RpcCommand ListKeys = new("list-keys", RpcResponseForm.Body);
    public static readonly RpcCommand<CoordinateRequest> GetCoordinate =
        new("get-coordinate", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand Handlers = new("handlers", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<SkipHandlerRequest> SkipHandler =
        new("skip-handler", RpcResponseForm.Body);

    /// <summary>Sends an event. The answer has its ID.</summary>
    public static readonly RpcCommand<EventRequest> Publish = new("publish", RpcResponseForm.Body);
    public static readonly RpcCommand<PublishToRequest> PublishTo = new("publish-to", RpcResponseForm.Body);
    public static readonly RpcCommand<FollowRunsRequest> Runs =
        new("runs", RpcResponseForm.Opening) { IsReadOnly = true };
    public static readonly RpcCommand<HistoryRequest> History =
        new("history", RpcResponseForm.Opening) { IsReadOnly = true };
    public static readonly RpcCommand<RotateKeysRequest> RotateKeys = new("rotate-keys", RpcResponseForm.Body);
    public static readonly RpcCommand<UploadRequest> Upload = new("upload", RpcResponseForm.Body);
    public static readonly RpcCommand<UploadPieceRequest> UploadPiece = new("upload-piece");
    public static readonly RpcCommand<InviteRequest> Invite = new("invite", RpcResponseForm.Body);

    /// <summary>Read-only, because the reply has no token if the agent has <c>rpc_auth</c>.</summary>
    public static readonly RpcCommand Dashboard = new("dashboard", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand Alarms = new("alarms", RpcResponseForm.Body) { IsReadOnly = true };

    /// <summary>As <see cref="Repair"/>, but it only lists.</summary>
    public static readonly RpcCommand<RpcRepairRequest> FailedEvents =
        new("failed-events", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<RpcRepairRequest> Repair = new("repair", RpcResponseForm.Body);

    /// <summary>The bytes of header and body. The largest payload of a job leaves room for name and target.</summary>
    /// <param name="command">Null if it is unknown.</param>
    public static int RequestSizeMaxOf(RpcCommand? command) =>
        command == Event || command == Publish || command == PublishTo
            ? Limits.JobPayloadSizeMax + (2 * Limits.UserEventSizeMax)
            : Limits.RpcRequestSizeMax;
}
