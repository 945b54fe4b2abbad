using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Hosts.History;

/// <summary>
/// Writes queries, and the runs of their handlers, to the history and the log
/// (<c>docs/protocol/commands.md#history</c>). A frequent name is limited to one entry per minute. Node thread only.
/// </summary>
/// <param name="note">Adds an entry to the history.</param>
internal sealed class QueryHistory(ILog log, Action<HistoryEntry> note)
{
    /// <summary>
    /// Consecutive queries of one name that the history and the log record. Monitors send queries all day,
    /// and must not displace everything else.
    /// </summary>
    public const int RecordedQueryCountMax = 30;

    /// <summary>
    /// Query names that have their own limit on recorded queries. All further names share one limit.
    /// </summary>
    public const int RecordedQueryNameCountMax = 64;

    private static readonly TimeSpan _interval = TimeSpan.FromMinutes(1);

    private readonly List<Budget> _budgets = [];
    private readonly Budget _shared = new();

    /// <param name="wallTime">Milliseconds since 1970.</param>
    public void Begin(QueryEvent query, int runCount, long wallTime, Instant now)
    {
        Budget budget = BudgetOf(query.Name, now);
        Instant fullAt = Instant.Max(budget.FullAt, now) + _interval;
        if (fullAt - now > _interval * RecordedQueryCountMax)
        {
            budget.LeftOutCount++;
            return;
        }

        HistoryEntry entry = EntryOf(query, HistoryEntry.Query, wallTime) with
        {
            Payload = query.Payload is { Length: > 0 } payload ? Cut(payload).ToArray() : null,
            Detail = budget.LeftOutCount == 0 ? "" : $"{budget.LeftOutCount} before it are left out",
        };
        (budget.FullAt, budget.LeftOutCount) = (fullAt, 0);
        query.IsRecorded = true;
        note(entry);
        string state = runCount == 0 ? "no handler" : "received";
        Log(entry, entry.Detail.Length == 0 ? state : $"{state}; {entry.Detail}");
    }

    /// <summary>The run of a handler has ended.</summary>
    public void Ended(QueryEvent query, HandlerResult result)
    {
        if (!query.IsRecorded)
        {
            return;
        }

        HistoryEntry entry = EntryOf(query, HistoryEntry.QueryRun, result.EndedAt) with
        {
            Command = result.Command,
            Detail = result.Failure,
            Duration = TimeSpan.FromMilliseconds(Math.Round(result.Duration.TotalMilliseconds)),
        };
        note(entry);
        string status = result.IsSuccess ? "ok" : "failed: " + result.Failure;
        Log(entry, $"{result.Command}: {status} after {GoDuration.ToText(entry.Duration)}");
    }

    private static HistoryEntry EntryOf(QueryEvent query, string kind, long at) =>
        new(at, kind, ByteText.FromBytes(Cut(query.Name.Span)))
        {
            SenderName = ByteText.FromBytes(Cut(query.SourceNode.Span)),
            QueryTime = query.LamportTime,
            Signer = query.Admission?.Signer?.Name ?? "",
        };

    private static ReadOnlySpan<byte> Cut(ReadOnlySpan<byte> text) =>
        text[..Math.Min(text.Length, Limits.RecordedQueryTextSizeMax)];

    private void Log(HistoryEntry entry, string text)
    {
        string sender = entry.SenderName.Length == 0 ? "" : " from " + entry.SenderName;
        sender += entry.Signer.Length == 0 ? "" : ", signed by " + entry.Signer;
        log.Write(LogLevel.Info, $"agent: Query '{entry.Name}'{sender}: {text}");
    }

    private Budget BudgetOf(ByteString name, Instant now)
    {
        Budget? unused = null;
        foreach (Budget budget in _budgets)
        {
            if (budget.Name == name)
            {
                return budget;
            }

            unused = budget.FullAt <= now ? budget : unused;
        }

        if (unused is null && _budgets.Count < RecordedQueryNameCountMax)
        {
            _budgets.Add(unused = new Budget());
        }

        unused?.Name = name;
        unused?.LeftOutCount = 0;
        return unused ?? _shared;
    }

    /// <summary>A token bucket.</summary>
    private sealed class Budget
    {
        public ByteString Name { get; set; }

        /// <summary>When it has all its tokens again.</summary>
        public Instant FullAt { get; set; } = new(long.MinValue);

        public long LeftOutCount { get; set; }
    }
}
