using System;
using System.Collections.Generic;
using System.Text.Unicode;
using Serf.Formats.Json;
using Serf.Jobs.Handlers;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Formats;

/// <summary>Queues and jobs as the HTTP port and the command <c>queue</c> represent them in JSON.</summary>
internal static class QueueJson
{
    /// <summary>Opens the object of a list, with the reason why it may be outdated if there is one.</summary>
    public static JsonWriter BeginList(JsonWriter json, string notReadyReason) =>
        notReadyReason.Length > 0 ? json.BeginObject().Text("not_ready"u8, notReadyReason) : json.BeginObject();

    /// <summary>Adds the keys that say whether this node takes jobs to an open object.</summary>
    public static JsonWriter Node(JsonWriter json, bool isDraining, int heldCount, string pause) => json
        .Key("draining"u8).Bool(isDraining)
        .Key("idle"u8).Bool(heldCount == 0)
        .Number("held"u8, heldCount)
        .Text("pause"u8, pause);

    /// <summary>Adds the members that have missed a change to an open object, if there are any.</summary>
    public static void FailedMembers(JsonWriter json, List<ByteString> names)
    {
        if (names.Count > 0)
        {
            json.Key("failed_members"u8).Texts(names.ConvertAll(static name => $"{name}"));
        }
    }

    /// <summary>Adds what the clearing of a queue has cancelled and kept to an open object.</summary>
    public static JsonWriter Cleared(JsonWriter json, QueueChange change)
    {
        Changed(json, change)
            .Number("kept_running"u8, change.KeptRunningCount)
            .Number("kept_failed"u8, change.KeptFailedCount);
        return change.KeptDelayedCount > 0 ? json.Number("kept_delayed"u8, change.KeptDelayedCount) : json;
    }

    /// <summary>Adds the number of the changed jobs to an open object.</summary>
    public static JsonWriter Changed(JsonWriter json, QueueChange change)
    {
        json.Number("jobs"u8, change.Count);
        return change.DelayedCount > 0 ? json.Number("delayed"u8, change.DelayedCount) : json;
    }

    /// <summary>Adds what a handler has skipped to an open object.</summary>
    public static JsonWriter Skipped(JsonWriter json, long count, IReadOnlyList<SkippedName> names)
    {
        json.Number("skipped"u8, count);
        if (names.Count == 0)
        {
            return json;
        }

        json.Key("names"u8).BeginArray();
        foreach (SkippedName name in names)
        {
            json.BeginObject().Text("name"u8, name.Name).Number("count"u8, name.Count).EndObject();
        }

        return json.EndArray();
    }

    /// <summary>Adds the object of one queue.</summary>
    public static JsonWriter Queue(JsonWriter json, QueueSummary queue)
    {
        json.BeginObject()
            .Text("name"u8, queue.Name.Span)
            .Key("is_queue"u8).Bool(queue.IsQueue)
            .Number("waiting"u8, queue.WaitingCount)
            .Number("running"u8, queue.RunningCount)
            .Number("failed"u8, queue.FailedCount)
            .Number("overflow"u8, 0)
            .Text("oldest"u8, TimeText(queue.OldestAt))
            .Number("succeeded"u8, queue.SucceededCount)
            .Number("succeeded_last_minute"u8, queue.SucceededInLastMinute)
            .Key("workers"u8).BeginArray();
        foreach (WorkerSummary worker in queue.Workers)
        {
            json.BeginObject()
                .Text("node"u8, worker.Node.Span)
                .Number("running"u8, worker.RunningCount)
                .Key("draining"u8).Bool(worker.IsDraining)
                .Key("backing_off"u8).Bool(worker.IsBackingOff)
                .Key("silent"u8).Bool(worker.IsSilent);
            OptionalText(json, "handler"u8, worker.Trouble.Label());
            OptionalText(json, "failure"u8, $"{worker.Failure}");
            json.EndObject();
        }

        json.EndArray();
        if (queue.DelayedCount > 0)
        {
            json.Number("delayed"u8, queue.DelayedCount).Text("next_due"u8, TimeText(queue.NextDueAt));
        }

        if (queue.PausedCount > 0)
        {
            json.Number("paused"u8, queue.PausedCount);
        }

        if (queue.RetryingCount > 0)
        {
            json.Number("retrying"u8, queue.RetryingCount);
        }

        if (queue.CountedSeconds is { } seconds)
        {
            json.Number("counted_seconds"u8, seconds);
        }

        OptionalText(json, "wait_reason"u8, queue.WaitReason);
        OptionalText(json, "waits_for"u8, queue.WaitsFor);
        return json.EndObject();
    }

    /// <summary>Adds the object of a job that has not ended.</summary>
    /// <param name="retryRefusal">Why an unsigned retry would be refused; null to say nothing about that.</param>
    /// <param name="cancelRefusal">The same for a cancel.</param>
    public static JsonWriter Job(
        JsonWriter json, JobInfo job, string? retryRefusal = null, string? cancelRefusal = null)
    {
        byte[] payload = job.Event.Payload ?? [];
        json.BeginObject()
            .Text("id"u8, job.Id.ToString())
            .Text("queue"u8, job.Event.Name.Span)
            .Text("state"u8, job.IsDelayed ? RpcJob.Delayed : job.Phase.Label())
            .Number("attempts"u8, job.AttemptCount)
            .Text("node"u8, job.Node)
            .Text("time"u8, TimeText(job.SentAt))
            .Text("since"u8, TimeText(job.State.At))
            .Text("reason"u8, job.State.Reason.Span);
        OptionalText(json, "due"u8, TimeText(job.DueAt) ?? "");
        OptionalText(json, "waits_for"u8, job.WaitsFor);
        OptionalText(json, "retry_refusal"u8, retryRefusal ?? "");
        OptionalText(json, "cancel_refusal"u8, cancelRefusal ?? "");
        _ = job.KeptUntil != 0 ? json.Text("kept_until"u8, TimeText(job.KeptUntil)) : json;
        if (job.HasLargePayload)
        {
            return json.Key("large_payload"u8).Bool(true).EndObject();
        }

        _ = Utf8.IsValid(payload)
            ? json.Text("payload"u8, payload)
            : json.Text("payload_base64"u8, Convert.ToBase64String(payload));
        return json.EndObject();
    }

    /// <summary>Adds the object of a job that has ended.</summary>
    public static JsonWriter Job(JsonWriter json, JobEnd end) => json.BeginObject()
        .Text("id"u8, end.Id.ToString())
        .Text("state"u8, end.State)
        .Text("node"u8, end.Node)
        .Text("since"u8, TimeText(end.At))
        .EndObject();

    private static void OptionalText(JsonWriter json, ReadOnlySpan<byte> key, string text)
    {
        if (text.Length > 0)
        {
            json.Text(key, text);
        }
    }

    private static string? TimeText(long milliseconds) =>
        milliseconds == 0 ? null : Timestamps.Text(milliseconds);
}
