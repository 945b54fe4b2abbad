using Serf.Cli.Formatting;
using Serf.Formats.Json;
using Serf.Jobs.Cli;
using Serf.Primitives.Text;

namespace Serf.Cli.Lines;

/// <summary>What has become of the lines (<c>docs/protocol/commands.md#events-from-stdin</c>).</summary>
internal sealed class LineReport
{
    public long ConfirmedCount { get; set; }

    public long TooLongCount { get; set; }

    /// <summary>Why the command has ended early; null if it has not.</summary>
    public string? Error { get; set; }

    /// <summary>Every earlier line is confirmed or too long.</summary>
    public long UnknownFrom { get; set; }

    /// <summary>The agent has accepted neither this line nor a later one.</summary>
    public long UnsentFrom { get; set; }

    /// <summary>Null without <c>-wait</c>.</summary>
    public JobTally? Jobs { get; set; }

    public static string Name(long line) => $"line {line}";

    public static string Range(long first, long last) => first == last ? Name(first) : $"lines {first} to {last}";

    public static void WriteError(CliContext context, string text) =>
        context.Error.Write($"Error: {VisibleText.Of(text)}\n");

    /// <returns>The exit code.</returns>
    public int Print(CliContext context, string name, bool isJson)
    {
        if (Error is not null)
        {
            WriteError(context, Error);
            if (UnknownFrom < UnsentFrom)
            {
                WriteError(context, $"the outcome of {Range(UnknownFrom, UnsentFrom - 1)} is unknown");
            }

            WriteError(context, $"nothing was sent from {Name(UnsentFrom)} on");
        }

        string tooLong = TooLongCount > 0 ? $", {TooLongCount} too long" : "";
        string end = Error is null ? "\n" : $"; ended early, nothing was sent from {Name(UnsentFrom)} on\n";
        context.Output.Write(isJson ? Json(name) : $"Event '{name}': {ConfirmedCount} confirmed{tooLong}{end}");
        if (Jobs is not null)
        {
            PrintJobs(context, Jobs, isJson);
        }

        return Error is null && TooLongCount == 0 && Jobs is null or { IsSuccess: true } ? 0 : 1;
    }

    private static void PrintJobs(CliContext context, JobTally jobs, bool isJson)
    {
        context.Output.Write(isJson ? "" : $"{jobs}\n");
        context.Output.Flush();
        if (jobs.Error is not null)
        {
            WriteError(context, jobs.Error);
        }

        if (jobs.UnknownCount > 0)
        {
            Hint.Write(context, "the unknown jobs may have succeeded; see 'serf history -id=ID'");
        }

        if (jobs.UnfinishedCount > 0)
        {
            Hint.Write(context, "the unfinished jobs stay in their queue; see 'serf queue'");
        }
    }

    private string Json(string name)
    {
        using JsonWriter json = new();
        json.BeginObject().Text("event"u8, name).Number("confirmed"u8, ConfirmedCount);
        json.Number("too_long"u8, TooLongCount);
        if (Error is not null)
        {
            json.Text("error"u8, Error).Number("unsent_from"u8, UnsentFrom);
            if (UnknownFrom < UnsentFrom)
            {
                json.Number("unknown_from"u8, UnknownFrom).Number("unknown_to"u8, UnsentFrom - 1);
            }
        }

        Jobs?.Write(json);
        return json.EndObject().ToString() + "\n";
    }
}
