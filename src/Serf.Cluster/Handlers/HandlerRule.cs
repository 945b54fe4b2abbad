using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>
/// A command and the events that it runs for (docs/event-handlers.md#syntax).
/// </summary>
/// <param name="Command">Passed to <c>/bin/sh -c</c> without changes, unless it is a URL.</param>
/// <param name="IsWorker">The command keeps running and receives its events as lines, or is a URL.</param>
/// <param name="IsOnce">The command never runs again for an event, however its run has ended.</param>
internal sealed record HandlerRule(
    EventFilter Filter, string Command, bool IsWorker = false, bool IsOnce = false)
{
    /// <summary>The filter word that sets <see cref="IsOnce"/>.</summary>
    public const string OnceWord = "no-repeat";

    // No program has such a name. The agent refuses all but http://, and names the way.
    private static readonly string[] _schemes = ["http:/", "https:/", "unix://", "http+unix://"];

    public HandlerOptions Options { get; init; }

    /// <summary>The events are posted to <see cref="Command"/>.</summary>
    public bool IsUrl { get; private init; }

    /// <summary>Runs the jobs in place of a process; null for a configured handler.</summary>
    public JobClient? Client { get; init; }

    /// <summary>Null unless an application handles the events in place of a process.</summary>
    public ApplicationHandler? Application { get; init; }

    /// <summary>The filters of its kind that are written together with this one. Null if it stands alone.</summary>
    public string? Siblings { get; init; }

    /// <summary>Rules with the same value make one handler.</summary>
    public HandlerGroup Group => new(Command, IsWorker, HasSlots ? Siblings ?? Filter.ToString() : null);

    private bool HasSlots => Filter.IsForJobs || Options.Concurrency is not null;

    /// <summary>Parses <c>[FILTERS=]COMMAND</c>. Each filter yields one handler.</summary>
    /// <exception cref="SerfException">
    /// <c>Invalid event script: Event 'bogus' invoking 'foo.sh'</c>
    /// </exception>
    public static IReadOnlyList<HandlerRule> Parse(string specification, bool isWorker = false)
    {
        int split = specification.IndexOf('=', StringComparison.Ordinal);
        string[] words = split < 0 ? [] : specification[..split].Split(',');
        string filters = FiltersIn(words);
        string command = specification[(split + 1)..];
        bool isUrl = BeginsWithScheme(command.TrimStart());
        HandlerOptions options = HandlerOptions.Parse(words, isUrl);
        bool isOnce = Array.IndexOf(words, OnceWord) >= 0;

        List<HandlerRule> handlers = [];
        foreach (EventFilter filter in EventFilter.ParseList(ByteText.ToBytes(filters)))
        {
            if (!filter.IsValid && !filter.IsForJobs)
            {
                throw new SerfException($"Invalid event script: Event '{filter}' invoking '{command}'")
                {
                    IsUnknownWord = true,
                };
            }

            if (filter.Mistake is { } mistake)
            {
                throw new SerfException("Invalid event script: " + mistake);
            }

            if (isOnce && filter.IsForJobs)
            {
                throw new SerfException(
                    $"Invalid event script: '{filter}' cannot have {OnceWord}: "
                    + "if the node that runs an item dies, another node runs it again")
                {
                    Hint = $"{filters}={command}",
                };
            }

            if (isOnce && options.Retries > 0)
            {
                throw new SerfException($"Invalid event script: '{filter}' cannot have both {OnceWord} and retries");
            }

            if (options.Concurrency is not null && !filter.IsForJobs && !filter.IsForQueries)
            {
                throw new SerfException(
                    $"Invalid event script: '{filter}' cannot have concurrency: "
                    + "only one: handlers and query: handlers can");
            }

            if (options.Backoff is not null && !filter.IsForJobs)
            {
                throw new SerfException(
                    $"Invalid event script: '{filter}' cannot have backoff: only one: handlers can");
            }

            handlers.Add(new(filter, command, isWorker || isUrl, isOnce) { Options = options, IsUrl = isUrl });
        }

        if (options.Prefetch is not null && FindPrefetchConflict(handlers) is { } reason)
        {
            throw new SerfException($"Invalid event script: '{handlers[0].Filter}' cannot have prefetch: {reason}");
        }

        return handlers.ConvertAll(rule => WithSiblings(rule, handlers));
    }

    /// <summary>The words before a command without its options, as a comma-separated list.</summary>
    public static string FiltersIn(string[] words) =>
        string.Join(',', Array.FindAll(words, static word => word != OnceWord && !HandlerOptions.IsOption(word)));

    private static bool BeginsWithScheme(string command) =>
        Array.Exists(_schemes, scheme => command.StartsWith(scheme, StringComparison.OrdinalIgnoreCase));

    private static HandlerRule WithSiblings(HandlerRule rule, List<HandlerRule> all)
    {
        List<EventFilter> siblings =
            all.ConvertAll(static one => one.Filter).FindAll(filter => filter.Type == rule.Filter.Type);
        return rule.HasSlots && siblings.Count > 1 ? rule with { Siblings = string.Join(',', siblings) } : rule;
    }

    private static string? FindPrefetchConflict(List<HandlerRule> handlers)
    {
        if (handlers[0].IsUrl)
        {
            return "a URL gets one event in each request";
        }

        if (!handlers[0].IsWorker)
        {
            return "only handlers in event_workers can";
        }

        if (handlers[0].IsOnce)
        {
            return $"it has {OnceWord}, but prefetched events run again after a crash";
        }

        return handlers.Exists(static handler => handler.Filter.IsForUserEvents)
            ? null
            : "only user: and one: handlers can";
    }
}

/// <summary>
/// The rules that share a handler's processes. Queues, and queries with concurrency, do so only if they are written
/// together, so that the backlog of one cannot delay another that happens to have the same command.
/// </summary>
/// <param name="SharedFilters">Those queues or queries; null for all other rules.</param>
internal sealed record HandlerGroup(string Command, bool IsWorker, string? SharedFilters);
