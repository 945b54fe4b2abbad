using Serf.Cluster.Results.Failed;

namespace Serf.Formats.Json;

/// <summary>What a node says about its failed events, in <c>serf event -format=json</c> and over HTTP.</summary>
internal static class RepairJson
{
    /// <summary>Adds an object.</summary>
    public static JsonWriter Node(JsonWriter json, RepairAnswer answer)
    {
        json.BeginObject().Text("node"u8, answer.Node).Text("error"u8, answer.Error);
        json.Number("failed"u8, answer.Count).Number("discarded"u8, answer.DiscardedCount).Key("retry"u8);
        if (answer.Retry is { } retry)
        {
            json.BeginObject().Key("running"u8).Bool(retry.IsRunning).Number("total"u8, retry.TotalCount);
            json.Number("succeeded"u8, retry.SucceededCount).Number("failed"u8, retry.FailedCount);
            json.Number("skipped"u8, retry.SkippedCount).Text("reason"u8, retry.Reason).EndObject();
        }
        else
        {
            json.Literal("null"u8);
        }

        json.Key("events"u8).BeginArray();
        foreach (ListedEvent listed in answer.Events)
        {
            json.BeginObject().Text("id"u8, $"{listed.Id}").Text("time"u8, Timestamps.Text(listed.SentAt));
            json.Number("attempts"u8, listed.AttemptCount).Text("command"u8, listed.Command);
            json.Text("reason"u8, listed.Reason).Text("payload"u8, listed.Payload);
            json.Number("payload_size"u8, listed.PayloadSize).EndObject();
        }

        return json.EndArray().EndObject();
    }
}
