using Serf.Primitives;
using Serf.Wire;

namespace Serf.Rpc;

/// <summary>The next thing that a client gets for a command.</summary>
public enum RpcAnswerForm : byte
{
    /// <summary>A reply without a body.</summary>
    Plain,

    /// <summary>A reply with a body.</summary>
    Body,

    /// <summary>A reply without a body, and then records.</summary>
    Opening,

    /// <summary>A record.</summary>
    Record,
}

/// <summary>A command of the protocol, for the client and for the agent.</summary>
/// <param name="hasBody">Whether the request has a body.</param>
public class RpcCommand(string name, RpcAnswerForm answer = RpcAnswerForm.Plain, bool hasBody = false)
{
    public ByteString Name { get; } = ByteString.FromText(name);

    public RpcAnswerForm Answer => answer;

    public bool HasBody => hasBody;

    /// <summary>The read-only token permits it: it sends nothing, changes nothing and shows no key.</summary>
    public bool IsReadOnly { get; init; }
}

/// <summary>A command whose request has the body <typeparamref name="TRequest"/>.</summary>
public sealed class RpcCommand<TRequest>(string name, RpcAnswerForm answer = RpcAnswerForm.Plain)
    : RpcCommand(name, answer, hasBody: true)
    where TRequest : struct, IRecord;

/// <summary>All commands (<c>docs/protocol/rpc.md#commands</c>).</summary>
public static class RpcCommands
{
    public static readonly RpcCommand<HandshakeRequest> Handshake = new("handshake") { IsReadOnly = true };
    public static readonly RpcCommand<AuthRequest> Auth = new("auth") { IsReadOnly = true };
    public static readonly RpcCommand<EventRequest> Event = new("event");
    public static readonly RpcCommand<ForceLeaveRequest> ForceLeave = new("force-leave");
    public static readonly RpcCommand<JoinRequest> Join = new("join", RpcAnswerForm.Body);
    public static readonly RpcCommand Members = new("members", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<MembersFilteredRequest> MembersFiltered =
        new("members-filtered", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<TagsRequest> Tags = new("tags");
    public static readonly RpcCommand<StreamRequest> Stream =
        new("stream", RpcAnswerForm.Opening) { IsReadOnly = true };

    /// <summary>Not read-only, because the log quotes configuration files and the input of clients.</summary>
    public static readonly RpcCommand<MonitorRequest> Monitor = new("monitor", RpcAnswerForm.Opening);
    public static readonly RpcCommand<StopRequest> Stop = new("stop") { IsReadOnly = true };
    public static readonly RpcCommand Leave = new("leave");
    public static readonly RpcCommand Reload = new("reload", RpcAnswerForm.Body);

    /// <summary>Fails, with the reason, unless the node has joined. Needs no token.</summary>
    public static readonly RpcCommand Ready = new("ready") { IsReadOnly = true };
    public static readonly RpcCommand<RespondRequest> Respond = new("respond");
    public static readonly RpcCommand Stats = new("stats", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<QueryRequest> Query = new("query", RpcAnswerForm.Opening);
    public static readonly RpcCommand<ChangeKeysRequest> InstallKey = new("install-key", RpcAnswerForm.Body);
    public static readonly RpcCommand<ChangeKeysRequest> UseKey = new("use-key", RpcAnswerForm.Body);
    public static readonly RpcCommand<ChangeKeysRequest> RemoveKey = new("remove-key", RpcAnswerForm.Body);
    public static readonly RpcCommand ListKeys = new("list-keys", RpcAnswerForm.Body);
    public static readonly RpcCommand<CoordinateRequest> GetCoordinate =
        new("get-coordinate", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand Handlers = new("handlers", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<SkipHandlerRequest> SkipHandler =
        new("skip-handler", RpcAnswerForm.Body);

    /// <summary>Sends an event. The answer has its ID.</summary>
    public static readonly RpcCommand<EventRequest> Publish = new("publish", RpcAnswerForm.Body);
    public static readonly RpcCommand<PublishToRequest> PublishTo = new("publish-to", RpcAnswerForm.Body);
    public static readonly RpcCommand<FollowRunsRequest> Runs =
        new("runs", RpcAnswerForm.Opening) { IsReadOnly = true };
    public static readonly RpcCommand<HistoryRequest> History =
        new("history", RpcAnswerForm.Opening) { IsReadOnly = true };
    public static readonly RpcCommand<RotateKeysRequest> RotateKeys = new("rotate-keys", RpcAnswerForm.Body);
    public static readonly RpcCommand<OnceRequest> Once = new("once", RpcAnswerForm.Body);
    public static readonly RpcCommand<OnceRunRequest> OnceRun = new("once-run");
    public static readonly RpcCommand ResetVoters = new("reset-voters", RpcAnswerForm.Body);
    public static readonly RpcCommand Queues = new("queues", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<JobsRequest> Jobs =
        new("jobs", RpcAnswerForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<RetryJobsRequest> RetryJobs = new("retry-jobs", RpcAnswerForm.Body);
    public static readonly RpcCommand<NamedJob> CancelJob = new("cancel-job", RpcAnswerForm.Body);
    public static readonly RpcCommand<QueueRequest> CreateQueue = new("create-queue", RpcAnswerForm.Body);
    public static readonly RpcCommand<QueueRequest> DeleteQueue = new("delete-queue", RpcAnswerForm.Body);
    public static readonly RpcCommand Drain = new("drain", RpcAnswerForm.Body);
    public static readonly RpcCommand Resume = new("resume", RpcAnswerForm.Body);
}
