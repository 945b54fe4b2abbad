using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Hosts;

/// <summary>
/// Joins configured addresses in the background until a join succeeds or the limit is reached. On the node
/// thread.
/// </summary>
/// <param name="isOptional">Whether the agent continues without these addresses. True if a reload began the
/// join.</param>
internal sealed class JoinRetry(JoinRetry.IHost host, RetryJoinOptions options, bool isOptional) : ILoopTimer
{
    public const string LimitText = "maximum retry join attempts made";

    private static readonly TimeSpan _firstInterval = TimeSpan.FromSeconds(1);

    private int _attemptCount;
    private int _pauseCount;
    private bool _hasMetItself;

    /// <summary>The node that joins.</summary>
    internal interface IHost
    {
        ILog Log { get; }

        /// <summary>Whether the node is running and not leaving.</summary>
        bool MayJoin { get; }

        /// <summary>Whether no other member is alive.</summary>
        bool IsAlone { get; }

        /// <summary>Whether the node has been in its cluster, and expects nobody back.</summary>
        bool IsLastMember { get; }

        /// <summary>Calls <see cref="Ended"/> at the end, perhaps before it returns.</summary>
        /// <param name="level">Level of the log lines.</param>
        void BeginJoin(JoinRetry retry, RetryJoinOptions options, LogLevel level);

        /// <summary>Ends the agent.</summary>
        void GiveUp();
    }

    public bool IsOptional => isOptional;

    /// <summary>Whether attempts continue.</summary>
    public bool IsActive { get; private set; } = true;

    public Instant NextDeadline { get; private set; }

    /// <summary>The level for the host's own line about the error of the attempt that is ending.</summary>
    public LogLevel ErrorLevel => options.IsBrief && !IsLastAttempt ? LogLevel.Debug : FailureLevel;

    private bool IsLastAttempt => options.CountMax > 0 && _attemptCount >= options.CountMax;

    private LogLevel FailureLevel => !IsSpare ? LogLevel.Warn : _attemptCount == 0 ? LogLevel.Info : LogLevel.Debug;

    // The first node of a cluster may stay alone for years. Only its first attempt is logged at INFO.
    private LogLevel Level => _hasMetItself || (IsSpare && _attemptCount > 0) ? LogLevel.Debug : LogLevel.Info;

    // The node has found its cluster in another way, or is all that remains of it, and the addresses may be dead for
    // good. With a limit, each failure still matters.
    private bool IsSpare => (!host.IsAlone || host.IsLastMember) && options.CountMax <= 0;

    /// <summary>The line at the beginning of a join.</summary>
    public static string BeginText(bool replay) =>
        $"Joining cluster...(replay: {(replay ? "true" : "false")})";

    /// <summary>The line at the end of a join.</summary>
    public static string EndText(int count) => $"Join completed. Synced with {count} initial agents";

    public void Advance(Instant now)
    {
        if (NextDeadline > now)
        {
            return;
        }

        NextDeadline = Instant.Never;
        if (!host.MayJoin)
        {
            IsActive = false;
            return;
        }

        host.Log.Write(Level, "agent: " + BeginText(options.Replays));
        host.BeginJoin(this, options, Level);
    }

    public void Stop()
    {
        IsActive = false;
        NextDeadline = Instant.Never;
    }

    /// <summary>Handles the end of an attempt.</summary>
    /// <param name="error">The error if no address answered.</param>
    /// <param name="count">Number of addresses that answered; 0 if only this node did.</param>
    public void Ended(string? error, int count, Instant now)
    {
        if (!IsActive)
        {
            return;
        }

        if (error is null && (count > 0 || !host.IsAlone))
        {
            IsActive = false;
            host.Log.Write(LogLevel.Info, "agent: " + EndText(count));
            return;
        }

        if (!host.MayJoin)
        {
            // The join failed because the agent is exiting.
            IsActive = false;
            return;
        }

        TimeSpan interval = options.StartsQuickly
            ? new Backoff(_firstInterval, options.Interval).DelayAfter(_pauseCount++)
            : options.Interval;
        string pause = GoDuration.ToText(interval);
        if (error is null)
        {
            // The node has reached only itself. That is not a failure: the other nodes may come later.
            host.Log.Write(Level, $"agent: Joining again in {pause}");
            _hasMetItself = true;
            NextDeadline = now + interval;
            return;
        }

        if (IsLastAttempt)
        {
            IsActive = false;
            host.Log.Write(LogLevel.Err, "agent: " + LimitText + (isOptional ? "" : ", exiting"));
            if (!isOptional)
            {
                host.GiveUp();
            }

            return;
        }

        NextDeadline = now + interval;
        host.Log.WriteLines(
            FailureLevel, $"agent: Join failed: {(options.IsBrief ? OneLine(error) : error)}, retrying in {pause}");
        _attemptCount++;
    }

    /// <summary>The error of a join has a heading, and then a line for each address.</summary>
    public static string OneLine(string error) =>
        error.TrimEnd().Split("\n\t* ") is { Length: > 1 } lines ? string.Join("; ", lines[1..]) : error;
}

/// <param name="Replays">The join delivers the cluster's recent events.</param>
/// <param name="CountMax">Failed attempts that are retried; 0 or less for no limit.</param>
internal sealed record RetryJoinOptions(IReadOnlyList<string> Addresses, bool Replays, TimeSpan Interval, int CountMax)
{
    /// <summary>A failed attempt is logged on one line. HashiCorp Serf logs its list of errors twice.</summary>
    public bool IsBrief { get; init; }

    /// <summary>The pauses grow to the interval, because after a power failure the peers start soon too.</summary>
    public bool StartsQuickly { get; init; }
}

/// <summary>Separates join addresses.</summary>
internal static class JoinList
{
    /// <summary>
    /// Splits strings such as <c>10.0.0.1,10.0.0.2</c>, because no address has a comma. A string without any
    /// address is kept, and the join reports it.
    /// </summary>
    public static IReadOnlyList<string> Split(IReadOnlyList<string> texts)
    {
        const StringSplitOptions Options =
            StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries;
        List<string> addresses = [];
        foreach (string text in texts)
        {
            string[] parts = text.Contains(',', StringComparison.Ordinal) ? text.Split(',', Options) : [];
            addresses.AddRange(parts.Length == 0 ? [text] : parts);
        }

        return addresses;
    }
}
