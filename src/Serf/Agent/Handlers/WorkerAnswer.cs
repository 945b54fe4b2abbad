using System;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Primitives.Text;

namespace Serf.Agent.Handlers;

/// <summary>What a line from the program of a <see cref="Worker"/> means.</summary>
internal static class WorkerAnswer
{
    /// <summary>Tells a program that it may write <see cref="Greeting"/>, and answer with IDs in any case.</summary>
    public static ReadOnlySpan<byte> Variable => "SERF_ANSWER_IDS="u8;

    /// <summary>The line with which a program says that each of its answers begins with the ID.</summary>
    public static string Greeting => "answer-ids";

    /// <summary>Whether the line is the greeting, or an answer with the ID of some event.</summary>
    public static bool ShowsIds(string line)
    {
        int space = line.IndexOf(' ', StringComparison.Ordinal);
        if (space < 0 || !EventId.TryParse(line.AsSpan(0, space), out _))
        {
            return line == Greeting;
        }

        string answer = line[(space + 1)..];
        return BeginsWith(answer, "ok") || BeginsWith(answer, "error");
    }

    /// <param name="usesIds">The program has written a line that <see cref="ShowsIds"/>.</param>
    /// <returns>Null if the line is no answer to this event.</returns>
    public static RunOutcome? Parse(string line, HandlerInvocation invocation, bool usesIds)
    {
        int start = SkipId(line, invocation.Event);
        if (start == 0 && NeedsId(invocation, usesIds))
        {
            return null;
        }

        if (line.AsSpan(start) is "ok")
        {
            return RunOutcome.Success;
        }

        string answer = line[start..];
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

    /// <summary>Whether a program that knows IDs may have meant this line, which is no answer, as one.</summary>
    public static bool ResemblesAnswer(string line, SerfEvent serfEvent) =>
        serfEvent is not UserEvent || SkipId(line, serfEvent) > 0
        || BeginsWith(line, "ok") || BeginsWith(line, "error");

    /// <summary>The valid answers, for the log.</summary>
    public static string Expected(HandlerInvocation invocation, bool usesIds) =>
        $"'{PrefixOf(invocation, usesIds)}ok' or '{PrefixOf(invocation, usesIds)}error'";

    /// <summary>Why an event fails for which the program has written this line instead of an answer.</summary>
    public static string FailureOf(string line, HandlerInvocation invocation, bool usesIds)
    {
        string prefix = PrefixOf(invocation, usesIds);
        if (line.Length > 0 && !line.StartsWith(prefix, StringComparison.Ordinal))
        {
            return $"the answer does not begin with the ID: {line}";
        }

        string answer = line[Math.Min(prefix.Length, line.Length)..];
        return string.IsNullOrWhiteSpace(answer) ? "the answer is empty" : answer;
    }

    private static bool BeginsWith(string answer, string words) =>
        answer.StartsWith(words, StringComparison.Ordinal) && answer.AsSpan(words.Length) is [] or [' ', ..];

    /// <returns>The index behind the event's ID and a space; 0 if the line does not begin with them.</returns>
    private static int SkipId(string line, SerfEvent serfEvent)
    {
        int space = line.IndexOf(' ', StringComparison.Ordinal);
        if (space < 0 || serfEvent is not UserEvent userEvent)
        {
            return 0;
        }

        return EventId.TryParse(line.AsSpan(0, space), out EventId id) && id == userEvent.Id ? space + 1 : 0;
    }

    // With several lines in the pipe, one answer too many or too few would shift the verdicts of all later events.
    public static bool NeedsId(HandlerInvocation invocation, bool usesIds) =>
        invocation.Event is UserEvent && (usesIds || invocation.Options.Prefetch is not null);

    private static string PrefixOf(HandlerInvocation invocation, bool usesIds) =>
        NeedsId(invocation, usesIds) ? $"{((UserEvent)invocation.Event).Id} " : "";
}
