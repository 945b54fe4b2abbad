using System;
using System.Linq;
using Serf.Cluster.Handlers;

namespace Serf.Native;

/// <summary>Options of an <see cref="IClusterEventHandler"/>. An agent's retries and timeout do not apply.</summary>
public sealed class EventHandlerOptions
{
    private const int NameLengthMax = 64;

    // A timer takes at most 49 days.
    private const int TimeoutDaysMax = 30;

    /// <summary>
    /// The name in results, under which an agent keeps the handler's progress: up to 64 characters. Null for the name
    /// of its class.
    /// </summary>
    public string? Name { get; set; }

    /// <summary>How often a failed event runs again: 0 to 10,000. Later events wait meanwhile.</summary>
    public int Retries { get; set; }

    /// <summary>After this time a run is canceled, and fails: at most 30 days. Null for no limit.</summary>
    public TimeSpan? Timeout { get; set; }

    /// <summary>Checks and copies the options.</summary>
    internal static HandlerRegistration Register(string? events, Type handler, EventHandlerOptions options)
    {
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfNegative(options.Retries);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(options.Retries, HandlerOptions.RetryCountMax);
        if (options.Timeout is { Ticks: <= 0 } or { TotalDays: > TimeoutDaysMax })
        {
            throw new ArgumentOutOfRangeException(
                nameof(options), options.Timeout, $"The timeout must be above 0, and at most {TimeoutDaysMax} days.");
        }

        if (options.Name is { } name && !IsValid(name))
        {
            throw new ArgumentException(
                $"The name needs 1 to {NameLengthMax} characters, without '#', '/' and control characters.",
                nameof(options));
        }

        int? retries = options.Retries > 0 ? options.Retries : null;
        return new(events, handler, options.Name ?? handler.Name, new(options.Timeout, retries));
    }

    // In an agent, '/' ends the name of the application, and '#' begins the number of an instance.
    private static bool IsValid(string name) =>
        name.Length is > 0 and <= NameLengthMax && !name.Any(static one => one is '#' or '/' || char.IsControl(one));
}
