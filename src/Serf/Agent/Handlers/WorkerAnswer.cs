using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>What a line from the program of a <see cref="Worker"/> means.</summary>
internal static class WorkerAnswer
{
    /// <returns>Null if the line is no answer to this event.</returns>
    public static RunOutcome? Parse(string line, HandlerInvocation invocation)
    {
        string prefix = PrefixOf(invocation);
        if (!line.StartsWith(prefix, StringComparison.Ordinal))
        {
            return null;
        }

        string answer = line[prefix.Length..];
        if (BeginsWith(answer, "ok"))
        {
            return new RunOutcome(null) { Output = answer.Length > 3 ? ByteText.ToBytes(answer[3..]) : null };
        }

        // Without the option, a number is only the beginning of the reason.
        if (invocation.Options.Fatal is { } code && BeginsWith(answer.Replace(':', ' '), $"error {code}"))
        {
            return new RunOutcome(answer).AsFatal();
        }

        return BeginsWith(answer, "error") ? new(answer) : null;
    }

    /// <summary>The valid answers, for the log.</summary>
    public static string Expected(HandlerInvocation invocation) =>
        $"'{PrefixOf(invocation)}ok' or '{PrefixOf(invocation)}error'";

    /// <summary>Why an event fails for which the program has written this line instead of an answer.</summary>
    public static string FailureOf(string line, HandlerInvocation invocation)
    {
        string prefix = PrefixOf(invocation);
        if (line.Length > 0 && !line.StartsWith(prefix, StringComparison.Ordinal))
        {
            return $"the answer does not begin with the ID: {line}";
        }

        string answer = line[Math.Min(prefix.Length, line.Length)..];
        return string.IsNullOrWhiteSpace(answer) ? "the answer is empty" : answer;
    }

    private static bool BeginsWith(string answer, string words) =>
        answer.StartsWith(words, StringComparison.Ordinal) && answer.AsSpan(words.Length) is [] or [' ', ..];

    // With several lines in the pipe, one answer too many or too few would shift the verdicts of all later jobs.
    private static string PrefixOf(HandlerInvocation invocation) =>
        invocation is { Options.Prefetch: not null, Event: UserEvent job } ? $"{job.Id} " : "";
}
