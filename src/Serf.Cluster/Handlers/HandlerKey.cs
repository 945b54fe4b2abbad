using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>Identifies a handler across restarts.</summary>
/// <param name="Filters">As configured, separated by commas. A worker has the prefix <c>worker </c>.</param>
internal sealed record HandlerKey(string Filters, string Command)
{
    private const string WorkerPrefix = "worker ";

    public ulong Hash => EventId.Of(0, ByteText.ToBytes(Filters), ByteText.ToBytes(Command)).Hash;

    public bool IsOfApplication => Filters.StartsWith(ApplicationHandler.Prefix, StringComparison.Ordinal);

    private bool TakesJobs => Filters.StartsWith("one:", StringComparison.Ordinal)
        || Filters.StartsWith(WorkerPrefix + "one:", StringComparison.Ordinal);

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

    /// <summary>Finds the handler whose progress this one takes over.</summary>
    /// <param name="removed">The handlers that are no longer configured.</param>
    /// <param name="configured">A removed handler is left to one of these that is closer to it.</param>
    /// <returns>An index into <paramref name="removed"/>, or -1.</returns>
    public int FindEarlier(List<HandlerKey> removed, IReadOnlyCollection<HandlerKey> configured)
    {
        int index = removed.FindIndex(IsEditOf);
        return index >= 0
            ? index
            : removed.FindIndex(earlier => SharesFilterWith(earlier) && !configured.Any(one => one.IsEditOf(earlier)));
    }

    public override string ToString() => $"{Filters}\n{Command}";

    // Both the command and the filters have changed, but some user events are for the old and the new handler.
    private bool SharesFilterWith(HandlerKey earlier) =>
        this != earlier && !TakesJobs && !earlier.TakesJobs && !IsOfApplication && !earlier.IsOfApplication
        && UserFilters().Intersect(earlier.UserFilters()).Any();

    private IEnumerable<string> UserFilters() =>
        (Filters.StartsWith(WorkerPrefix, StringComparison.Ordinal) ? Filters[WorkerPrefix.Length..] : Filters)
            .Split(',', ' ')
            .Where(static filter => filter.StartsWith("user", StringComparison.Ordinal) || filter.StartsWith('*'));
}
