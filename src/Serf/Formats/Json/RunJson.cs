using System;
using System.Text;
using System.Text.Unicode;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Rpc.Protocol;

namespace Serf.Formats.Json;

/// <summary>The report of one node on its handler runs for an event, as JSON.</summary>
internal static class RunJson
{
    /// <summary>Whether such a node counts depends on the other reports, so its line waits.</summary>
    public static bool ComesLast(EventReport report) => report.State == RunState.Foreign;

    /// <summary>One JSON object on a single line.</summary>
    /// <param name="kept">Says that the event may still run as a job; null if it does not.</param>
    /// <param name="isCutOff">The exit code of a command was lost in a restart that the client expected.</param>
    /// <param name="namesOthers">The line may have the IDs of other events.</param>
    /// <param name="labelOf">Shortens the commands; null to show them whole.</param>
    public static string Line(
        string node, EventOutcome outcome, string? kept = null, bool isCutOff = false, bool namesOthers = true,
        Func<string, string>? labelOf = null)
    {
        EventReport report = outcome.Reports[node];
        using JsonWriter json = new();
        json.BeginObject();
        json.Text("node"u8, node);
        json.Text("state"u8, RunsRecord.NameOf(report.State));
        json.Key("success"u8).Bool(report.IsSuccess);
        json.Key("counted"u8).Bool(outcome.Of(node) != NodeOutcome.Excused);
        if (namesOthers)
        {
            if (report.ReplacedBy is { } newer)
            {
                json.Text("replaced_by"u8, newer.ToString());
            }

            if (report.IsOutOfOrder)
            {
                json.Text("out_of_order_with"u8, $"{report.OutOfOrderWith}");
            }
        }

        _ = report.Signer.Length > 0 ? json.Text("signer"u8, report.Signer) : json;
        _ = report is { IsJob: true, State: RunState.Ended } ? json.Key("job"u8).Bool(true) : json;
        _ = report.Fetched is { } fetched ? json.Number("fetched_percent"u8, fetched / 10) : json;
        _ = report.IsInLine ? json.Key("waiting"u8).Bool(true) : json;
        _ = kept is null ? json : json.Text("kept"u8, kept);
        _ = isCutOff ? json.Key("cut_off"u8).Bool(true) : json;
        if (report.Holder is { } holder)
        {
            json.Key("held_by"u8).BeginObject();
            if (holder.Process != 0)
            {
                json.Number("process"u8, holder.Process).Text("name"u8, holder.Name);
            }

            json.EndObject();
        }

        json.Key("results"u8).BeginArray();
        foreach (HandlerResult result in report.Results)
        {
            json.BeginObject();
            json.Text("command"u8, labelOf?.Invoke(result.Command) ?? result.Command);
            json.Number("attempt"u8, result.Attempt);
            json.Text("failure"u8, result.Failure);
            json.Number("milliseconds"u8, (long)result.Duration.TotalMilliseconds);
            json.Text("output"u8, result.Output);
            _ = result.IsFetchOnly ? json.Key("fetch_only"u8).Bool(true) : json;
            _ = result.RetrySigner.Length > 0 ? json.Text("retry_signer"u8, result.RetrySigner) : json;
            if (!Utf8.IsValid(result.Output))
            {
                json.Text("output_base64"u8, Convert.ToBase64String(result.Output));
            }

            if (!result.IsSuccess && result.LastLine is { Length: > 0 } line)
            {
                json.Text("last_line"u8, line);
            }

            AddExitStatus(json, result.Failure, result.IsFetchOnly);
            json.EndObject();
        }

        json.EndArray();
        json.EndObject();
        return Encoding.UTF8.GetString(json.Written) + "\n";
    }

    /// <summary>Adds the field to the object of a run, if that has exited by itself.</summary>
    public static void AddExitStatus(JsonWriter json, string failure, bool isFetchOnly)
    {
        if (!isFetchOnly && FailureText.StatusOf(failure) is { } status)
        {
            json.Number("exit_status"u8, status);
        }
    }
}
