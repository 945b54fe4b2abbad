using Serf.Cli.Client;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Events;

/// <summary>
/// Adds flags to <c>serf event</c>, and takes part in its steps. The methods are in the order of their calls. A plain
/// event needs none of them.
/// </summary>
internal abstract class EventExtension
{
    /// <summary>Sets what its flags imply, before the command compares its own flags.</summary>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public virtual void Imply(EventFlags options)
    {
    }

    /// <summary>Refuses flags that do not fit the others, or the agent.</summary>
    /// <exception cref="CommandException">They do not fit.</exception>
    public abstract void Check(EventCall call);

    /// <summary>May do the rest of the command in its own way.</summary>
    /// <returns>The exit code; null leaves the event to the command.</returns>
    public virtual int? TakeOver(EventCall call) => null;

    public virtual EventRequest AddTo(EventRequest request) => request;

    public virtual void OnPublished(CliContext context, EventRequest request, PublishReply reply)
    {
    }

    /// <summary>Adds keys to the receipt of an event that nobody waits for.</summary>
    public virtual void AddTo(JsonWriter receipt)
    {
    }

    /// <returns>The text that replaces that receipt; null for none.</returns>
    public virtual string? ReceiptOf(string name, string? id) => null;

    /// <returns>The hint that replaces the one after the receipt; null for none.</returns>
    public virtual string? HintAfter(EventCall call, string id) => null;

    /// <summary>The command has waited for the handlers, and has printed their results.</summary>
    public abstract void OnResults(CliContext context, RpcClient client, EventResults results);
}

/// <summary>How the wait for the handlers of an event has ended.</summary>
internal sealed record EventResults(string Id, bool IsRetry, OutcomeVerdict Verdict, int ExitCode);
