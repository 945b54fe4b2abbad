using System;
using System.Globalization;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>
/// The settings of one handler, written among its filters: <c>one:video,timeout:1h,retries:2=COMMAND</c>.
/// </summary>
/// <param name="Timeout">Null for <c>handler_timeout</c>; zero for no limit.</param>
/// <param name="Retries">Null for <c>handler_retries</c>.</param>
/// <param name="Concurrency">How many jobs run at once on this node; null for one.</param>
/// <param name="Prefetch">How many jobs a persistent handler has on its stdin at once; null for one.</param>
internal readonly record struct HandlerOptions(
    TimeSpan? Timeout = null, int? Retries = null, int? Concurrency = null, int? Prefetch = null)
{
    public const string TimeoutWord = "timeout";
    public const string RetriesWord = "retries";
    public const string ConcurrencyWord = "concurrency";
    public const string PrefetchWord = "prefetch";

    public const int RetryCountMax = 10_000;

    /// <summary>Whether a word among the filters is an option, valid or not.</summary>
    public static bool IsOption(string word) =>
        word.Split(':')[0] is TimeoutWord or RetriesWord or ConcurrencyWord or PrefetchWord;

    /// <summary>These options, completed by those of another rule for the same handler.</summary>
    public HandlerOptions Or(HandlerOptions other) =>
        new(Timeout ?? other.Timeout, Retries ?? other.Retries, Concurrency ?? other.Concurrency,
            Prefetch ?? other.Prefetch);

    /// <summary>Adds an option.</summary>
    /// <exception cref="SerfException">Its value is not valid.</exception>
    public HandlerOptions With(string word)
    {
        string[] parts = word.Split(':', 2);
        string value = parts.Length > 1 ? parts[1] : "";
        return parts[0] switch
        {
            TimeoutWord when GoDuration.TryParse(value, out TimeSpan timeout, out _)
                && timeout >= TimeSpan.Zero =>
                this with { Timeout = timeout },
            TimeoutWord => throw Reject(word, "a duration, such as timeout:10m"),
            RetriesWord => this with { Retries = Count(word, value, 0, RetryCountMax) },
            PrefetchWord => this with { Prefetch = Count(word, value, 1, JobSlot.BatchCountMax) },
            _ => this with { Concurrency = Count(word, value, 1, Limits.HandlerCountMax) },
        };
    }

    /// <returns>The options as they are written, each after a comma.</returns>
    public override string ToString() =>
        (Timeout is { } timeout ? $",{TimeoutWord}:{GoDuration.ToText(timeout)}" : "")
        + (Retries is { } retries ? $",{RetriesWord}:{retries}" : "")
        + (Concurrency is { } concurrency ? $",{ConcurrencyWord}:{concurrency}" : "")
        + (Prefetch is { } prefetch ? $",{PrefetchWord}:{prefetch}" : "");

    private static int Count(string word, string value, int least, int most) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        && count >= least && count <= most
            ? count
            : throw Reject(word, $"a number from {least} to {most}, such as {word.Split(':')[0]}:2");

    private static SerfException Reject(string word, string expected) =>
        new($"Invalid event script: option '{word}' needs {expected}");
}
