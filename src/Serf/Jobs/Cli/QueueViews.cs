using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Jobs.Formats;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>The forms of <c>serf queue</c> that only read. Each returns the exit code.</summary>
internal sealed class QueueViews(CliContext context, RpcClient client, bool isJson)
{
    private static long Now => DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();

    /// <summary>Asks for the queue of a name, or for all if the name is empty.</summary>
    /// <exception cref="RpcClientException">The agent knows no such queue.</exception>
    public static QueueList Select(RpcClient client, ByteString name)
    {
        QueueList list = client.Queues();
        List<RpcQueue> found =
            list.Queues.Where(queue => name.IsEmpty || queue.Summary.Name == name).ToList();
        if (found.Count == 0 && !name.IsEmpty)
        {
            string meant = Hint.Meant($"{name}", list.Summaries.ConvertAll(static queue => $"{queue.Name}"));
            throw Absent($"there is no queue named '{name}'{meant}", list.NotReadyReason);
        }

        return list with { Queues = found };
    }

    public static JsonWriter Write(JsonWriter json, RpcJob job) =>
        job.ToInfo() is { } open ? QueueJson.Job(json, open) : QueueJson.Job(json, job.ToEnd());

    public int ShowQueues(ByteString name)
    {
        QueueList list = Select(client, name);
        List<QueueSummary> queues = list.Summaries;
        if (isJson)
        {
            using JsonWriter json = QueueJson.BeginList(new(isIndented: true), list.NotReadyReason);
            QueueJson.Node(json, list.IsDraining, list.HeldCount, list.Pause).Key("queues"u8).BeginArray();
            queues.ForEach(queue => QueueJson.Queue(json, queue));
            context.Output.Write(json.EndArray().EndObject() + "\n");
            return Conclude(list.NotReadyReason);
        }

        // Most such names never become queues. A script still gets their rows.
        if (context.IsTerminal && name.IsEmpty)
        {
            queues.RemoveAll(static queue => !queue.IsQueue);
        }

        List<string[]> table = QueueText.Table(queues, Now, isForScript: !context.IsTerminal);
        WriteTable(table[0], table[1..]);
        if (QueueText.NodeState(list) is { Length: > 0 } state)
        {
            context.Output.Write($"{(queues.Count > 0 ? "\n" : "")}{VisibleText.Of(state)}\n");
        }

        if (queues.Count == 0 && list.NotReadyReason.Length == 0)
        {
            Hint.Write(context, "there are no queues; a one: handler or 'serf queue -create NAME' makes one");
        }

        foreach (string note in queues.SelectMany(static queue => QueueText.Notes(queue, Now)))
        {
            Hint.Write(context, VisibleText.Of(note));
        }

        if (list.Unhandled is { Count: > 0 } unhandled)
        {
            Hint.Write(
                context,
                VisibleText.Of(QueueText.Unhandled(unhandled))
                + ". They become jobs if their name gets a one: handler within event_store_age");
        }

        return Conclude(list.NotReadyReason);
    }

    public int ListJobs(ByteString name, string state, int limit)
    {
        if (state == RpcJob.Delayed)
        {
            AgentCheck.Require(client, "-state=delayed");
        }

        _ = Select(client, name);
        JobList list = client.Jobs(new JobsRequest(name, state, limit, "", IsBrief: false));
        List<RpcJob> jobs = [.. list.Jobs];
        if (isJson)
        {
            using JsonWriter json = QueueJson.BeginList(new(isIndented: true), list.NotReadyReason);
            json.Key("jobs"u8).BeginArray();
            jobs.ForEach(job => Write(json, job));
            context.Output.Write(json.EndArray().Key("more"u8).Bool(list.HasMore).EndObject() + "\n");
            return Conclude(list.NotReadyReason);
        }

        WriteTable(QueueText.JobHeading, jobs.ConvertAll(static job => QueueText.Row(job, Now)));
        if (jobs.Count == 0 && context.IsTerminal)
        {
            Hint.Write(context, "there are no such jobs; 'serf queue' counts those of each queue");
        }

        if (list.HasMore)
        {
            bool canRise = jobs.Count == limit && limit < Limits.RpcJobCountMax;
            string advice = canRise ? "raise -limit to see more" : "one list cannot have more";
            Hint.Write(context, $"the list is cut after {QueueText.Count(jobs.Count)}; {advice}");
        }

        return Conclude(list.NotReadyReason);
    }

    public int ShowJob(string id)
    {
        JobList list = client.Jobs(new JobsRequest { Id = id });
        RpcJob job = OnlyJobOf(list, id);
        using JsonWriter json = new(isIndented: true);
        context.Output.Write((isJson ? Write(json, job).ToString() : QueueText.Details(job, Now)) + "\n");
        if (!isJson && job is { AttemptCount: > 0, Reason.IsEmpty: false })
        {
            Hint.Write(context, $"to see the output of its runs, run: serf history -id={job.Id}");
        }

        if (!isJson && job.HasLargePayload)
        {
            Hint.Write(context, $"to print its payload, run: serf queue -id={job.Id} -payload");
        }

        return Conclude(list.NotReadyReason);
    }

    public int ShowPayload(string id)
    {
        RpcJob job = OnlyJobOf(client.Jobs(new JobsRequest { Id = id, WantsLarge = true }), id);
        if (RpcJob.PhaseOf(job.State) is null)
        {
            throw new RpcClientException($"job {id} has ended, and its payload has gone with it");
        }

        // An earlier agent ignores the wish.
        if (job is { HasLargePayload: true, Payload: null or [] })
        {
            throw new RpcClientException("a large payload needs an agent of Serf.Native 3.0 or later");
        }

        // Any member can send a payload, and a terminal would obey its escape codes.
        string text = ByteText.FromBytes(job.Payload ?? []);
        context.Output.Write(context.IsTerminal ? VisibleText.Of(text.TrimEnd('\n'), hasLines: true) + "\n" : text);
        return context.ConfirmOutput(0);
    }

    private static RpcJob OnlyJobOf(JobList list, string id) =>
        list.Jobs is [{ } found] ? found : throw Absent($"there is no job {id}", list.NotReadyReason);

    private static RpcClientException Absent(string text, string notReadyReason) =>
        new(notReadyReason.Length > 0 ? RpcNames.NotJoined + notReadyReason : text);

    private void WriteTable(string[] heading, List<string[]> rows) =>
        context.Output.Write(rows.Count == 0 ? "" : OutputFormat.Columns([heading, .. rows]) + "\n");

    private int Conclude(string notReadyReason)
    {
        if (notReadyReason.Length > 0)
        {
            context.Error.Write(
                $"Error: jobs may be missing or outdated: {RpcNames.NotJoined}{VisibleText.Of(notReadyReason)}\n");
        }

        return notReadyReason.Length > 0 ? 1 : 0;
    }
}
