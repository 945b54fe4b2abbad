using System;
using Serf.Cluster.History;
using Serf.Primitives.Text;

namespace Serf.Cluster.Handlers;

/// <summary>How the run of a handler for one event ended.</summary>
/// <param name="Failure">Null, or the reason why it failed.</param>
/// <param name="IsAttempt">
/// False if the system could not start the program. The event store then keeps the event, and the run does
/// not count as an attempt.
/// </param>
internal readonly record struct RunOutcome(string? Failure, bool IsAttempt = true)
{
    /// <summary>The third crash of an application is final: the event may be its cause.</summary>
    public const int DisconnectedRetryCount = 2;

    public static RunOutcome Success => new(null);

    /// <summary>The files of a prefetch are here. No program ran for it.</summary>
    public static RunOutcome Fetched => new(null) { IsFetched = true };

    /// <inheritdoc cref="IsUnchanged"/>
    public static RunOutcome Unchanged => new(null)
    {
        Output = "already has this version; -force runs it again"u8.ToArray(),
        IsUnchanged = true,
    };

    /// <summary>The event was too old. No program ran for it.</summary>
    public static RunOutcome Expired => new("expired") { IsFinal = true, IsExpired = true };

    /// <summary>
    /// The agent has ended during the run, and nobody knows what the program has done. The run is retried
    /// only at long intervals, because a handler may restart the agent or the machine.
    /// </summary>
    public static RunOutcome Interrupted => new(FailureText.Interrupted) { IsInterrupted = true };

    /// <summary>The client that ran a job is gone. That counts like the crash of an agent, not as a failure.</summary>
    public static RunOutcome Disconnected => new("the client disconnected during the run") { IsDisconnected = true };

    /// <summary>The handler cannot do this job now, but may be able to do others.</summary>
    public static RunOutcome GivenBack => new("the client gave the job back", IsAttempt: false) { IsGivenBack = true };

    /// <summary>The node has decided not to start the program.</summary>
    public static RunOutcome Refused(string reason) => new(FailureText.Refusal(reason));

    /// <summary>No program has received the event, because none could start.</summary>
    /// <param name="reason">The <see cref="Reason"/>.</param>
    public static RunOutcome NotStarted(string failure, string reason) =>
        new(failure, IsAttempt: false) { Reason = reason };

    /// <summary>The failure reason for a run that timed out.</summary>
    public static string LimitText(long milliseconds) =>
        FailureText.TimeoutPrefix + GoDuration.ToText(TimeSpan.FromMilliseconds(milliseconds));

    public bool IsSuccess => Failure is null;

    public FailureKind Kind => FailureText.KindOf(Failure);

    /// <summary>The handler has this kept version already. No program ran for it.</summary>
    public bool IsUnchanged { get; init; }

    /// <summary>The program of this version has succeeded before, and only its check is tried again.</summary>
    public bool IsRecheck { get; init; }

    /// <summary>A later version of the kept name has come first. No program ran for it.</summary>
    public bool IsReplaced { get; init; }

    /// <summary>The event is not retried.</summary>
    public bool IsFinal { get; init; }

    /// <inheritdoc cref="AsFatal"/>
    public bool IsFatal { get; private init; }

    /// <inheritdoc cref="Fetched"/>
    public bool IsFetched { get; private init; }

    /// <inheritdoc cref="Expired"/>
    public bool IsExpired { get; private init; }

    /// <inheritdoc cref="Interrupted"/>
    public bool IsInterrupted { get; private init; }

    /// <inheritdoc cref="Disconnected"/>
    public bool IsDisconnected { get; private init; }

    /// <inheritdoc cref="GivenBack"/>
    public bool IsGivenBack { get; private init; }

    public TimeSpan Duration { get; init; }

    /// <summary>The end of the output; null for none.</summary>
    public byte[]? Output { get; init; }

    /// <summary>The output is the stderr of a persistent handler, which may be about any of its events.</summary>
    public bool IsOutputShared { get; init; }

    /// <summary>Replaces the usual <see cref="Summary"/>. A job keeps it even if the run was no attempt.</summary>
    public string? Reason { get; init; }

    /// <summary>The failure, and the line of the output that names its cause.</summary>
    public string Summary
    {
        get
        {
            if (Reason is not null)
            {
                return Reason;
            }

            string line = CauseLine.Of(ByteText.FromBytes(Output ?? []));
            return line.Length == 0 ? Failure ?? "" : $"{Failure}: {line}";
        }
    }

    /// <summary>The same run, which counts as <see cref="Interrupted"/>.</summary>
    public RunOutcome AsInterrupted() =>
        Interrupted with { Duration = Duration, Output = Output, IsOutputShared = IsOutputShared };

    /// <summary>The handler has said that the event is bad. The failure is final, and no fault of this node.</summary>
    public RunOutcome AsFatal() => this with { IsFatal = true, IsFinal = true };

    /// <summary>A signal, a timeout or the agent's end has left no result. A shell reports signals above 128.</summary>
    public bool IsCutOff => Failure is { } failure && !failure.StartsWith("error", StringComparison.Ordinal)
        && FailureText.StatusOf(failure) is null or > 128;

    /// <summary>The program has got the event, and has then exited with this code.</summary>
    public bool HasExitedWith(int code) => IsAttempt && FailureText.StatusOf(Failure ?? "") == code;
}
