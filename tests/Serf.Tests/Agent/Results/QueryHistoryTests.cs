using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Hosts.History;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Tests.Agent.Handlers;
using Xunit;

namespace Serf.Tests.Agent.Results;

public sealed class QueryHistoryTests : ILog
{
    private static readonly HandlerResult _failure = new("./up", 1, "exit status 3", TimeSpan.FromMilliseconds(4.2), 9, [], true);

    private readonly List<HistoryEntry> _entries = [];
    private readonly List<string> _lines = [];
    private readonly QueryHistory _history;

    public QueryHistoryTests() => _history = new QueryHistory(this, _entries.Add);

    void ILog.Write(LogLevel level, string text) => _lines.Add(text);

    [Fact]
    public void A_query_and_its_run_name_the_sender()
    {
        Ask("up", second: 0, payload: new string('x', 900));

        Assert.Equal(
            [("query", "up", "peer", "", 256), ("query-run", "up", "peer", "exit status 3", 0)],
            _entries.Select(entry => (entry.Kind, entry.Name, entry.SenderName, entry.Detail, entry.Payload?.Length ?? 0)));
        Assert.Equal(
            ["agent: Query 'up' from peer: received", "agent: Query 'up' from peer: ./up: failed: exit status 3 after 4ms"], _lines);
    }

    [Fact]
    public void A_monitor_gets_one_entry_a_minute_and_hides_no_other_query()
    {
        for (int count = 0; count < 1000; count++)
        {
            Ask("up", second: 0);
        }

        Ask("up", second: 59);
        Assert.Equal((60, 60), (_entries.Count, _lines.Count));
        Ask("deploy", second: 59);
        Assert.Equal("deploy", _entries[^1].Name);
        Ask("up", second: 60);
        Ask("up", second: 61);
        Assert.Equal((64, "971 before it are left out"), (_entries.Count, _entries[^2].Detail));
    }

    [Fact]
    public void Ever_new_names_have_a_limit_too()
    {
        for (int count = 0; count < 1000; count++)
        {
            Ask($"name{count}", second: 0);
        }

        Assert.Equal(2 * (QueryHistory.RecordedQueryNameCountMax + QueryHistory.RecordedQueryCountMax), _entries.Count);
        Ask("later", second: 60);
        Assert.Equal(("later", ""), (_entries[^2].Name, _entries[^2].Detail));
    }

    [Fact]
    public void Without_a_store_queries_do_not_displace_other_entries()
    {
        RecentEvents past = new();
        past.Add(new HistoryEntry(1, "member-join", "a"));
        for (int at = 2; at < 3000; at++)
        {
            past.Add(at == 2500 ? new HistoryEntry(at, "member-join", "b") : new HistoryEntry(at, HistoryEntry.Query, "up"));
        }

        past.ReadHistory(default, new(since: 0), (entries, _) => _entries.AddRange(entries!));

        Assert.Equal([1, .. Enumerable.Range(1999, 1001)], _entries.Select(entry => (int)entry.At));
    }

    private void Ask(string name, int second, string payload = "")
    {
        QueryEvent query = (QueryEvent)HandlerFixture.Query(name, payload).Event;
        _history.Begin(query, runCount: 1, wallTime: 5, new Instant(0) + TimeSpan.FromSeconds(second));
        _history.Ended(query, _failure);
    }
}
