using System;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>Identifies a handler across restarts.</summary>
/// <param name="Filters">As configured, separated by commas. A worker has the prefix <c>worker </c>.</param>
internal sealed record HandlerKey(string Filters, string Command)
{
    public ulong Hash => EventId.Of(0, ByteText.ToBytes(Filters), ByteText.ToBytes(Command)).Hash;

    public bool IsOfApplication => Filters.StartsWith(ApplicationHandler.Prefix, StringComparison.Ordinal);

    private bool TakesJobs => Filters.StartsWith("one:", StringComparison.Ordinal)
        || Filters.StartsWith("worker one:", StringComparison.Ordinal);

    public static HandlerKey OfApplication(EventFilter filter, string command) =>
        new(ApplicationHandler.Prefix + filter, command);

    /// <summary>Reads the form that <see cref="ToString"/> writes.</summary>
    public static HandlerKey? Parse(string text)
    {
        int split = text.IndexOf('\n', StringComparison.Ordinal);
        return split < 0 ? null : new HandlerKey(text[..split], text[(split + 1)..]);
    }

    /// <summary>Whether either the filters or the command of a configured handler have changed, but not both.</summary>
    public bool IsEditOf(HandlerKey earlier) =>
        (Filters == earlier.Filters) != (Command == earlier.Command) && TakesJobs == earlier.TakesJobs
        && !IsOfApplication && !earlier.IsOfApplication;

    public override string ToString() => $"{Filters}\n{Command}";
}
