using Serf.Cluster.Rpc;

namespace Serf.Jobs.Rpc;

/// <summary>The commands for queues and their workers (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal static class RpcJobCommands
{
    public static readonly RpcCommand Queues = new("queues", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<JobsRequest> Jobs =
        new("jobs", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<RetryJobsRequest> RetryJobs = new("retry-jobs", RpcResponseForm.Body);
    public static readonly RpcCommand<NamedJob> CancelJob = new("cancel-job", RpcResponseForm.Body);
    public static readonly RpcCommand<QueueRequest> CreateQueue = new("create-queue", RpcResponseForm.Body);
    public static readonly RpcCommand<QueueRequest> ClearQueue = new("clear-queue", RpcResponseForm.Body);

    public static readonly RpcCommand<QueueRequest> ClearFailedJobs = new("clear-failed-jobs", RpcResponseForm.Body);
    public static readonly RpcCommand<QueueRequest> DeleteQueue = new("delete-queue", RpcResponseForm.Body);
    public static readonly RpcCommand<WorkRequest> Work = new("work", RpcResponseForm.Opening);
    public static readonly RpcCommand<ConfirmJobRequest> ConfirmJob = new("confirm-job");
    public static readonly RpcCommand<FinishJobRequest> FinishJob = new("finish-job");
    public static readonly RpcCommand Drain = new("drain", RpcResponseForm.Body);
    public static readonly RpcCommand Resume = new("resume", RpcResponseForm.Body);
}
