using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Lines;
using Serf.Formats.Json;
using Serf.Jobs.Rpc;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>Prints the jobs that a <see cref="JobWaiter"/> reports, and in a terminal its progress.</summary>
internal sealed class JobPrinter(CliContext context, bool isJson)
{
    private const int PayloadWidthMax = 200;

    /// <param name="line">The line of stdin that was the job's payload.</param>
    public void Print(long line, RpcJob job)
    {
        ShowProgress("");
        context.Output.Write((isJson ? Json(line, job) : VisibleText.Of(Text(line, job))) + "\n");
        context.Output.Flush();
    }

    /// <summary>Replaces the progress line. The cursor stays at its start, so that an error overwrites it.</summary>
    public void ShowProgress(string text)
    {
        if (context.IsTerminal && !isJson)
        {
            context.Output.Write($"\x1b[K{text}\r");
            context.Output.Flush();
        }
    }

    public void Tell(string text)
    {
        ShowProgress("");
        Hint.Write(context, text);
    }

    private static string Json(long line, RpcJob job)
    {
        using JsonWriter json = new();
        json.BeginObject().Number("line"u8, line).Key("job"u8);
        return QueueViews.Write(json, job).EndObject().ToString();
    }

    // Of a job that has ended, the agent knows neither the payload nor a reason.
    private static string Text(long line, RpcJob job)
    {
        string payload = job.Payload is { Length: > 0 } bytes
            ? $" ({ScreenText.Cut(VisibleText.Of(ByteText.FromBytes(bytes)), PayloadWidthMax)})"
            : "";
        string node = string.IsNullOrEmpty(job.Node) ? "" : $" on {job.Node}";
        string reason = job.Reason.IsEmpty ? "" : $": {job.Reason}";
        return $"{LineReport.Name(line)}{payload}: job {job.Id}: {job.State}{node}{reason}";
    }
}
