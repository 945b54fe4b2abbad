using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Jobs.Formats;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>
/// The forms of <c>serf queue</c> that change something, or wait. Each returns the exit code, which is 0 only
/// if all was done and is confirmed.
/// </summary>
internal sealed class QueueChanges(CliContext context, RpcClient client, bool isJson)
{
    public int Retry(string id, SignFlag sign)
    {
        QueueChange change = client.RetryJobs([new NamedJob(id, sign.SignRetry(id))], out string? error);
        return error is null ? Report($"Job {id} is waiting again", change) : throw Rejection(error);
    }

    public int RetryFailed(ByteString name, SignFlag sign)
    {
        AgentCheck.Require(client, "-retry-failed");
        _ = QueueViews.Select(client, name);

        // A job that fails between the two requests is in both lists.
        JobList waiting = client.Jobs(new JobsRequest(name, JobPhase.Waiting.Label(), 0, "", IsBrief: true));
        JobList failed = AllFailed(name);
        List<RpcJob> jobs = [.. failed.Jobs.UnionBy(waiting.Jobs.Where(NeedsRenewal), static job => job.Id)];
        string notReadyReason = failed.NotReadyReason.Length > 0 ? RpcNames.NotJoined + failed.NotReadyReason : "";
        QueueChange total = new(0, Unconfirmed: notReadyReason);
        string? firstError = null;
        for (int start = 0; start < jobs.Count; start += Limits.RpcRetryCountMax)
        {
            List<NamedJob> batch = jobs
                .GetRange(start, Math.Min(Limits.RpcRetryCountMax, jobs.Count - start))
                .ConvertAll(job => new NamedJob(job.Id, sign.SignRetry(job.Id)));
            QueueChange change = client.RetryJobs(batch, out string? error);
            firstError ??= error;

            // A confirmation includes all earlier changes.
            total = change.Count > 0 ? change with { Count = total.Count + change.Count } : total;
        }

        string? rest = firstError is not null
            ? $"{QueueText.Count(jobs.Count - total.Count)} not retried: {Rejection(firstError).Message}"
            : failed.HasMore ? "further jobs have failed; repeat the command"
            : waiting.HasMore && waiting.Jobs.Any(NeedsRenewal)
                ? "further jobs may have expired; repeat the command when these have run"
            : null;
        return Report($"Retried {QueueText.Count(total.Count)} of '{name}'", total, rest);
    }

    public int Cancel(string id)
    {
        QueueChange change = client.Change(RpcJobCommands.CancelJob, new NamedJob(id));
        return Report($"Job {id} is cancelled{RunsOf(change)}", change);
    }

    public int Create(ByteString name) =>
        Report($"Queue '{name}' exists", client.Change(RpcJobCommands.CreateQueue, new QueueRequest(name)));

    /// <inheritdoc cref="Serf.Jobs.Rpc.QueueOperations.Clear" path="/param"/>
    public int Clear(ByteString name, string state)
    {
        if (state == RpcJob.Delayed)
        {
            AgentCheck.Require(client, "-state=delayed");
        }

        QueueChange change = client.Change(RpcJobCommands.ClearQueue, new QueueRequest(name) { State = state });
        string text = $"Cancelled {ClearedOf(change, state)} in '{name}'";
        if (change.KeptDelayedCount + change.KeptRunningCount + change.KeptFailedCount > 0)
        {
            string delayed = change.KeptDelayedCount > 0 ? $"{change.KeptDelayedCount} delayed, " : "";
            text += $"; kept {delayed}{change.KeptRunningCount} running and {change.KeptFailedCount} failed";
        }

        using JsonWriter json = new(isIndented: true);
        return ReportJobs(text, QueueJson.Cleared(json.BeginObject(), change), change, error: null);
    }

    public int ClearFailed(ByteString name)
    {
        QueueChange change = client.Change(RpcJobCommands.ClearFailedJobs, new QueueRequest(name));
        string text = $"Discarded {QueueText.Count(change.Count)} that had failed in '{name}'";
        if (change.KeptFailedCount > 0)
        {
            text += $"; kept {change.KeptFailedCount} that failed meanwhile";
        }

        using JsonWriter json = new(isIndented: true);
        return ReportJobs(text, QueueJson.Cleared(json.BeginObject(), change), change, error: null);
    }

    public int Delete(ByteString name)
    {
        QueueChange change = client.Change(RpcJobCommands.DeleteQueue, new QueueRequest(name));
        string jobs = QueueText.Count(change.Count);
        jobs += change.DelayedCount > 0 ? $" ({change.DelayedCount} delayed)" : "";
        return Report($"Queue '{name}' is deleted, with {jobs}{RunsOf(change)}", change);
    }

    public int Resume() => ReportNode(client.Change(RpcJobCommands.Resume), client.Queues(), null);

    /// <param name="starts">False if the node must be draining already.</param>
    /// <param name="timeout">How long to wait until the node is idle; null for not at all.</param>
    public int Drain(bool starts, TimeSpan? timeout, TimeSpan interval)
    {
        long end = Environment.TickCount64 + (long)(timeout ?? default).TotalMilliseconds;
        QueueChange change = starts ? client.Change(RpcJobCommands.Drain) : new QueueChange(0);
        QueueList list = client.Queues();
        while (list is { IsDraining: true, HeldCount: > 0 } && Environment.TickCount64 < end)
        {
            Thread.Sleep(interval);
            list = client.Queues();
        }

        string? error = !list.IsDraining ? "this node is not draining; use -drain"
            : list.HeldCount > 0 && timeout is { } time ? $"not idle after {GoDuration.ToText(time)}"
            : null;
        return ReportNode(change, list, error);
    }

    // All are listed before the first is retried, so that one that fails again is not retried twice.
    private JobList AllFailed(ByteString name)
    {
        List<RpcJob> jobs = [];
        JobsRequest request = new(name, JobPhase.Failed.Label(), 0, "", IsBrief: true);
        while (true)
        {
            JobList page = client.Jobs(request);
            jobs.AddRange(page.Jobs);
            if (!page.HasMore || page.Jobs is not [.., RpcJob last])
            {
                return page with { Jobs = jobs };
            }

            request.After = last.Id;
        }
    }

    private static bool NeedsRenewal(RpcJob job) =>
        job.Reason.ToString().StartsWith(JobObstacles.NeedsRenewal, StringComparison.Ordinal);

    private static RpcClientException Rejection(string error) => new(
        RpcErrors.KindOf(error) == RpcErrorKind.UnsignedRetry
            ? $"{error}; use -sign. {JobObstacles.OpenAndRetry}"
            : error);

    private static string ClearedOf(QueueChange change, string state)
    {
        if (state == RpcJob.Delayed)
        {
            return $"{QueueText.Count(change.Count)} delayed";
        }

        string waiting = $"{QueueText.Count(change.Count - change.DelayedCount)} waiting";
        return change.DelayedCount > 0 ? $"{waiting} and {change.DelayedCount} delayed" : waiting;
    }

    private static string RunsOf(QueueChange change) =>
        change.Running.Length > 0
            ? $"; an application is asked to stop, but a script that runs on {change.Running} continues"
            : "";

    private int ReportNode(QueueChange change, QueueList list, string? error)
    {
        using JsonWriter json = new(isIndented: true);
        QueueJson.Node(json.BeginObject(), list.IsDraining, list.HeldCount, list.Pause);
        string text = QueueText.NodeState(list) is { Length: > 0 } state ? state : "This node takes jobs";
        return Report(text, json, change, error);
    }

    private int Report(string text, QueueChange change, string? error = null)
    {
        using JsonWriter json = new(isIndented: true);
        QueueJson.Changed(json.BeginObject(), change).Text("still_running_on"u8, change.Running);
        return ReportJobs(text, json, change, error);
    }

    private int ReportJobs(string text, JsonWriter json, QueueChange change, string? error)
    {
        List<ByteString> failed = [.. change.FailedMembers ?? []];
        QueueJson.FailedMembers(json, failed);
        int exitCode = Report(text, json, change, error);
        if (failed.Count > 0)
        {
            context.Error.Write(
                $"Warning: missing members have not heard of this: {VisibleText.Of(NameList.Of(failed))}. They will "
                + "when they are back\n");
            MissingHints.Write(context, client, failed.ConvertAll(static name => name.ToString()), remedy: null);
        }

        return exitCode;
    }

    private int Report(string text, JsonWriter json, QueueChange change, string? error)
    {
        string? missing = change.Unconfirmed.Length > 0 ? change.Unconfirmed : null;
        json.Text("unconfirmed"u8, missing).Text("error"u8, error).EndObject();
        context.Output.Write((isJson ? json.ToString() : VisibleText.Of(text)) + "\n");
        context.Output.Flush();
        context.Error.Write(error is null ? "" : $"Error: {VisibleText.Of(error)}\n");
        context.Error.Write(
            missing is null ? "" : $"Error: done on this node, but unconfirmed: {VisibleText.Of(missing)}\n");
        return error is null && missing is null ? 0 : 1;
    }
}
