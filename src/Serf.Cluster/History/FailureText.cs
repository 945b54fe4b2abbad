using System;
using System.Globalization;

namespace Serf.Cluster.History;

/// <summary>
/// Writes and decodes the failures that have a <see cref="FailureKind"/>. Stored results, members and clients of all
/// releases carry the kind only in these texts, so their wording is a part of the protocol
/// (<c>docs/protocol/results.md#failures</c>). No other code may look into a failure.
/// </summary>
internal static class FailureText
{
    public const string Interrupted = "the agent ended during the run";

    public const string NewAgent = "the agent is new since the signing; the earlier one may have begun the command";

    public const string ResultLost = "the result of the last run is lost";

    /// <summary>The reason for a refusal, by which a client knows that it must sign.</summary>
    public const string UnsignedRetry = "the retry is not signed";

    /// <inheritdoc cref="UnsignedRetry"/>
    public const string Unsigned = "it is not signed";
    public const string UnlistedKey = "the key is not in run_signers";

    public const string StoppedBeforeStart = RefusalPrefix + "stopped before its start";

    public const string LaterRollout = "skipped, because a later rollout replaces it";

    public const string BehindMigration = "not started in time, because another -before of this name was running";

    /// <summary>The reason for a refusal of the kind <see cref="FailureKind.RefusedByNewAgent"/>.</summary>
    public const string SignedBeforeStart = "it was signed before this agent started";

    /// <summary>The beginning of another such reason.</summary>
    public const string PerhapsSignedBeforeStart = "it may have been signed before this agent started";

    /// <summary>The reason for a refusal of the kind <see cref="FailureKind.RefusedByStoppingAgent"/>.</summary>
    public const string ShuttingDown = "the agent is shutting down";

    /// <summary>The reason for a refusal of the kind <see cref="FailureKind.RefusedForOlderRollout"/>.</summary>
    public const string OlderRolloutRuns = "the command of an older rollout still runs";

    /// <summary>The reason for a refusal of the kind <see cref="FailureKind.RefusedInService"/>.</summary>
    public const string InService = "the node may be in service, which the sender of this batch did not expect";

    /// <summary>The beginning of the reason of a job that a handler has given back, because it cannot start.</summary>
    public const string CannotStart = "cannot start";

    /// <summary>The beginning of the failure for a URL at which nobody listens.</summary>
    public const string CannotConnect = "cannot connect";

    /// <summary>The application at a handler's URL has gone during a request.</summary>
    public const string NoResponse = "the connection closed before the response was complete";

    /// <summary>The beginning of the failure for a response that is malformed or too long.</summary>
    public const string BadResponse = "invalid response";

    /// <summary>The operator has skipped all events that wait for the handler, or has given up this one.</summary>
    public const string Skipped = "skipped";

    public const string Unchecked = "not checked yet";

    /// <summary>The time limit of the run follows.</summary>
    public const string TimeoutPrefix = "not finished within ";

    private const string RefusalPrefix = "refused: ";
    private const string EarlierPrefix = "; before: ";
    private const string StopPrefix = "stopped by ";
    private const string ExitPrefix = "exit status ";
    private const string HttpStatusPrefix = "HTTP status ";
    private const string ReplacedPrefix = "skipped, because the newer event ";
    private const string UnwritablePrefix = "the event store cannot be written: ";

    // The first match counts.
    private static readonly (string Prefix, FailureKind Kind)[] _kinds =
    [
        (ExitPrefix, FailureKind.Exited),
        ("signal: terminated", FailureKind.Terminated),
        (StoppedBeforeStart, FailureKind.StoppedBeforeStart),
        (RefusalPrefix + SignedBeforeStart, FailureKind.RefusedByNewAgent),
        (RefusalPrefix + PerhapsSignedBeforeStart, FailureKind.RefusedByNewAgent),
        (RefusalPrefix + ShuttingDown, FailureKind.RefusedByStoppingAgent),
        (RefusalPrefix + OlderRolloutRuns, FailureKind.RefusedForOlderRollout),
        (RefusalPrefix + InService, FailureKind.RefusedInService),
        (RefusalPrefix, FailureKind.Refused),
        (Unchecked, FailureKind.Unchecked),
        (StopPrefix, FailureKind.Stopped),
        (Interrupted, FailureKind.Interrupted),
        (NewAgent, FailureKind.NewAgent),
        (ResultLost, FailureKind.ResultLost),
        (ReplacedPrefix, FailureKind.Replaced),
        (UnwritablePrefix, FailureKind.Unwritable),
    ];

    public static string Exit(int status) => $"{ExitPrefix}{status}";

    public static string HttpStatus(int status) => $"{HttpStatusPrefix}{status}";

    public static string Refusal(string reason) => RefusalPrefix + reason;

    public static bool IsUnsigned(string failure) =>
        failure.Split(EarlierPrefix)[0] is RefusalPrefix + Unsigned or RefusalPrefix + UnsignedRetry;

    /// <summary>Why a job does not run, followed by the last failure of its program if it has had one.</summary>
    /// <param name="earlier">The job's reason so far, which may be such a text itself.</param>
    public static string WithEarlier(string obstacle, string earlier)
    {
        if (KindOf(earlier) == FailureKind.Refused)
        {
            earlier = earlier.Split(EarlierPrefix, 2) is [_, { } ofProgram] ? ofProgram : "";
        }

        // A job's reason is short, so any advice after a semicolon makes room.
        return earlier.Length == 0 ? obstacle : obstacle.Split("; ")[0] + EarlierPrefix + earlier;
    }

    /// <summary>Keeps the agent's own words and a persistent handler's answer, and drops all quoted output.</summary>
    /// <param name="failure">That of a run, or the reason of a job.</param>
    public static string WithoutOutput(string failure)
    {
        FailureKind kind = KindOf(failure);

        // An answer with words of its own is never followed by output.
        if (kind is FailureKind.None or FailureKind.Unwritable
            || failure.StartsWith("error ", StringComparison.Ordinal))
        {
            return failure;
        }

        if (kind.IsRefusal)
        {
            return failure.Split(EarlierPrefix)[0];
        }

        string[] parts = failure.Split(": ");
        if (parts is ["signal", { } signal, ..])
        {
            return "signal: " + signal;
        }

        // Any other text may be a line that the program has written in place of an answer.
        bool isKnown = kind != FailureKind.Other || parts[0] is "error" or "expired" or CannotStart
            || parts[0] is NoResponse or BadResponse or CannotConnect
            || failure.StartsWith(HttpStatusPrefix, StringComparison.Ordinal)
            || failure.StartsWith(TimeoutPrefix, StringComparison.Ordinal);
        return isKnown ? parts[0] : "failed";
    }

    public static string Unwritable(string error) => UnwritablePrefix + error;

    /// <inheritdoc cref="HandlerResult.IsCutOff"/>
    public static bool IsCutOff(FailureKind kind, TimeSpan duration) =>
        kind == FailureKind.Terminated || (kind == FailureKind.Interrupted && duration != default);

    /// <summary>A job's process has got SIGTERM. Shells and the JVM exit with 143 after that signal.</summary>
    public static bool IsTermination(string reason) =>
        KindOf(reason) == FailureKind.Terminated || reason.StartsWith(Exit(143), StringComparison.Ordinal);

    /// <summary>A job's reason says that its handler cannot start.</summary>
    public static bool IsStartFailure(string reason) => reason.StartsWith(CannotStart, StringComparison.Ordinal);

    public static string StoppedBy(string signer) => StopPrefix + signer;

    public static string ReplacedBy(EventId newer) => $"{ReplacedPrefix}{newer} replaces it";

    /// <returns>The newer event that a failure of the kind <see cref="FailureKind.Replaced"/> names, or null.</returns>
    public static EventId? ReplacementIn(string failure) => KindOf(failure) == FailureKind.Replaced
        && EventId.TryParse(failure[ReplacedPrefix.Length..].Split(' ')[0], out EventId newer) ? newer : null;

    /// <param name="failure">That of a run; null or empty for success.</param>
    public static FailureKind KindOf(string? failure)
    {
        if (string.IsNullOrEmpty(failure))
        {
            return FailureKind.None;
        }

        foreach ((string prefix, FailureKind kind) in _kinds)
        {
            if (failure.StartsWith(prefix, StringComparison.Ordinal))
            {
                return kind;
            }
        }

        return FailureKind.Other;
    }

    /// <summary>The command of <c>serf once</c> has the terminal of its user, who has pressed Ctrl-C.</summary>
    /// <remarks>A program that cleans up after that signal exits with 130, as shells do.</remarks>
    public static bool IsControlC(string failure) => failure is "signal: interrupt" or "exit status 130";

    /// <param name="failure">That of a run; empty for success.</param>
    /// <returns>Null if the run has ended in another way, for example by a signal, or has not begun.</returns>
    public static int? StatusOf(string failure) => KindOf(failure) switch
    {
        FailureKind.None => 0,
        FailureKind.Exited when int.TryParse(
            failure.AsSpan(ExitPrefix.Length), NumberStyles.None, CultureInfo.InvariantCulture, out int code) => code,
        _ => null,
    };
}
