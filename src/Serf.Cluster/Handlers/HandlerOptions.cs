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
/// <param name="Concurrency">How many jobs or queries run at once on this node; null for one.</param>
/// <param name="Prefetch">How many events or jobs a persistent handler gets at once; null for one.</param>
/// <param name="Fatal">The exit code or HTTP status which says that no retry can help; null for none.</param>
/// <param name="Backoff">Null for the usual pauses, with which a worker also backs off from its queue.</param>
/// <param name="Auth">Null if the requests to a URL carry no secret.</param>
internal readonly record struct HandlerOptions(
    TimeSpan? Timeout = null, int? Retries = null, int? Concurrency = null, int? Prefetch = null, int? Fatal = null,
    RetryBackoff? Backoff = null, HandlerAuth? Auth = null)
{
    public const string TimeoutWord = "timeout";
    public const string RetriesWord = "retries";
    public const string ConcurrencyWord = "concurrency";
    public const string PrefetchWord = "prefetch";
    public const string FatalWord = "fatal";
    public const string BackoffWord = "backoff";
    public const string AuthWord = "auth-file";

    public const int RetryCountMax = 10_000;

    /// <summary>Whether a word among the filters is an option, valid or not.</summary>
    public static bool IsOption(string word) => word.Split(':')[0]
        is TimeoutWord or RetriesWord or ConcurrencyWord or PrefetchWord or FatalWord or BackoffWord or AuthWord;

    /// <summary>These options, completed by those of another rule for the same handler.</summary>
    public HandlerOptions Or(HandlerOptions other) =>
        new(Timeout ?? other.Timeout, Retries ?? other.Retries, Concurrency ?? other.Concurrency,
            Prefetch ?? other.Prefetch, Fatal ?? other.Fatal, Backoff ?? other.Backoff, Auth ?? other.Auth);

    /// <summary>Reads the options among the words before a command.</summary>
    /// <exception cref="SerfException">One is not valid.</exception>
    public static HandlerOptions Parse(string[] words, bool isForUrl = false)
    {
        HandlerOptions options = default;
        string previous = "";
        foreach (string word in words)
        {
            if (IsOption(word))
            {
                options = options.With(word, isForUrl);
            }
            else if (previous.Split(':')[0] == FatalWord && int.TryParse(word, CultureInfo.InvariantCulture, out _))
            {
                throw RejectSecondCode($"{previous},{word}");
            }

            previous = word;
        }

        return options;
    }

    /// <summary>Adds an option.</summary>
    /// <exception cref="SerfException">Its value is not valid.</exception>
    public HandlerOptions With(string word, bool isForUrl = false)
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
            PrefetchWord => this with { Prefetch = Count(word, value, 1, HandlerSource.BatchCountMax) },
            BackoffWord when RetryBackoff.Parse(value) is { } backoff => this with { Backoff = backoff },
            BackoffWord => throw Reject(word, RetryBackoff.Rule + ", such as backoff:10s-6h"),
            FatalWord when Fatal is not null => throw RejectSecondCode(word),
            FatalWord when isForUrl => this with { Fatal = HttpStatus(word, value) },
            FatalWord => this with { Fatal = ExitCode(word, value) },
            AuthWord when !isForUrl => throw Reject(AuthWord, "a handler that is a URL"),
            AuthWord when value.Length == 0 => throw Reject(word, "a path, such as auth-file:/etc/serf/app.token"),
            AuthWord => this with { Auth = new HandlerAuth(value) },
            _ => this with { Concurrency = Count(word, value, 1, Limits.HandlerCountMax) },
        };
    }

    /// <returns>The options as they are written, each after a comma.</returns>
    public override string ToString() =>
        (Timeout is { } timeout ? $",{TimeoutWord}:{GoDuration.ToText(timeout)}" : "")
        + (Retries is { } retries ? $",{RetriesWord}:{retries}" : "")
        + (Backoff is { } backoff ? $",{BackoffWord}:{backoff}" : "")
        + (Concurrency is { } concurrency ? $",{ConcurrencyWord}:{concurrency}" : "")
        + (Prefetch is { } prefetch ? $",{PrefetchWord}:{prefetch}" : "")
        + (Fatal is { } fatal ? $",{FatalWord}:{fatal}" : "")
        + (Auth is { } auth ? $",{AuthWord}:{auth.Path}" : "");

    private static int Count(string word, string value, int least, int most) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int count)
        && count >= least && count <= most
            ? count
            : throw Reject(word, $"a number from {least} to {most}, such as {word.Split(':')[0]}:2");

    private static int ExitCode(string word, string value) =>
        byte.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out byte code) && code > 0
            ? code
            : throw Reject(word, "an exit code from 1 to 255, such as fatal:65");

    private static int HttpStatus(string word, string value) =>
        int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out int status)
        && status is >= 300 and <= 599
            ? status
            : throw Reject(word, "an HTTP status from 300 to 599, such as fatal:422");

    private static SerfException RejectSecondCode(string text) =>
        new($"Invalid event script: option '{text}': only one exit code can be fatal");

    private static SerfException Reject(string word, string expected) =>
        new($"Invalid event script: option '{word}' needs {expected}");
}
