using System.Collections.Generic;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>
/// What <see cref="ResultPrinter"/> leaves to the sender of the event. Unless a sender overrides it, the results are
/// the output of the client, and an interrupt only ends the wait.
/// </summary>
internal abstract class ResultStyle
{
    public static ResultStyle OfEvents { get; } = new Plain();

    /// <summary>After an interrupt, the printer reports on the open nodes. Otherwise the sender does.</summary>
    public virtual bool ReportsAfterInterrupt => true;

    /// <param name="isBatch">The event is a part of a rollout.</param>
    public virtual void PrintId(CliContext context, string id, bool isJson, bool isBatch) =>
        context.Output.Write(isJson ? "" : $"Event {VisibleText.Of(id)}\n");

    public virtual void PrintTotal(CliContext context, string total, bool isJson) =>
        context.Output.Write(isJson ? "" : total + "\n");

    public virtual void Record(string node, EventReport report)
    {
    }

    /// <summary>The node has printed something, so it is not silent.</summary>
    public virtual void RecordOutput(string node)
    {
    }

    /// <summary>The agent has sent its last report.</summary>
    public virtual void RecordEnd(IReadOnlyDictionary<string, EventReport> reports)
    {
    }

    /// <param name="hasDuration">False if the text is to be equal on many nodes.</param>
    /// <param name="status">For stderr; null for none.</param>
    /// <returns>False if the node gets a line for each run instead.</returns>
    public virtual bool TryDescribe(string node, EventReport report, bool hasDuration, out string? status)
    {
        status = null;
        return false;
    }

    private sealed class Plain : ResultStyle;
}
