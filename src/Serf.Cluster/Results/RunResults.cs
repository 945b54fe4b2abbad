using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Primitives;

namespace Serf.Cluster.Results;

/// <summary>Describes the end of a run for members and for the event store. Any thread.</summary>
internal static class RunResults
{
    /// <summary>Characters of a command or a failure in the result of a run.</summary>
    private const int TextSizeMax = 4096;

    /// <param name="wallTime">Milliseconds since 1970.</param>
    public static HandlerResult Of(
        HandlerInvocation run, string command, in RunOutcome outcome, bool isOver, long wallTime)
    {
        byte[] output = outcome.Output ?? [];
        return new HandlerResult(
            NameOf(command),
            run.Attempt,
            NameOf(outcome.Failure ?? ""),
            outcome.Duration,
            wallTime,
            output.Length > Limits.RunOutputSizeMax ? output[^Limits.RunOutputSizeMax..] : output,
            isOver)
        {
            IsFetchOnly = run.Event is UserEvent { Files.IsFetchOnly: true },
            IsOwnFailure = !outcome.IsSuccess && !outcome.IsOutputShared,
            RetrySigner = run.Retry?.Signer?.Name ?? "",
        };
    }

    /// <summary>The stored result of a command that was running when an earlier agent ended.</summary>
    public static HandlerResult OfInterruptedCommand(string command, long wallTime) =>
        new(command, 1, FailureText.Interrupted, default, wallTime, [], IsOver: true) { IsHiddenFromEarlier = true };

    /// <summary>A command may be a script of many lines. The results name it by its beginning.</summary>
    public static string NameOf(string command) => command.Length > TextSizeMax ? command[..TextSizeMax] : command;
}
