using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Discovery;

/// <summary>The retry join, on a clock of its own.</summary>
public sealed class JoinRetryTests
{
    private readonly Host _host = new();

    [Fact]
    public void It_tries_until_a_join_succeeds_and_then_never_again()
    {
        JoinRetry retry = New(0);
        Assert.Equal(default, retry.NextDeadline);
        retry.Advance(new Instant(5));
        Assert.Equal(Instant.Never, retry.NextDeadline);
        retry.Ended("no route", 0, new Instant(7));
        Instant next = new Instant(7) + TimeSpan.FromSeconds(90);
        Assert.Equal(next, retry.NextDeadline);
        retry.Advance(new Instant(8));
        Assert.Equal(1, _host.JoinCount);
        retry.Advance(next);
        retry.Ended(null, 2, next);

        Assert.Equal((2, Instant.Never, false), (_host.JoinCount, retry.NextDeadline, retry.IsActive));
        Assert.Equal(
            [
                "Info agent: Joining cluster...(replay: true)",
                "Warn agent: Join failed: no route, retrying in 1m30s",
                "Info agent: Joining cluster...(replay: true)",
                "Info agent: Join completed. Synced with 2 initial agents",
            ],
            _host.Lines);
        Assert.False(_host.HasGivenUp);
    }

    [Theory]
    [InlineData(1, 2)]
    [InlineData(3, 4)]
    public void A_limit_of_n_allows_one_attempt_more(int limit, int attempts)
    {
        JoinRetry retry = New(limit);
        Instant now = default;
        for (int attempt = 1; attempt <= attempts; attempt++)
        {
            Assert.False(_host.HasGivenUp);
            retry.Advance(now);
            retry.Ended("no", 0, now);
            now = retry.NextDeadline;
        }

        Assert.True(_host.HasGivenUp);
        Assert.False(retry.IsActive);
        Assert.Equal((attempts, Instant.Never), (_host.JoinCount, now));
        Assert.Equal("Err agent: maximum retry join attempts made, exiting", _host.Lines[^1]);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-1)]
    public void Without_a_limit_it_goes_on(int limit)
    {
        JoinRetry retry = New(limit);
        Instant now = default;
        for (int attempt = 0; attempt < 100; attempt++)
        {
            retry.Advance(now);
            retry.Ended("no", 0, now);
            now = retry.NextDeadline;
        }

        Assert.Equal(100, _host.JoinCount);
        Assert.True(retry.IsActive);
    }

    [Fact]
    public void Who_reaches_only_itself_goes_on_in_silence_until_others_are_there()
    {
        JoinRetry retry = New(1);
        Instant now = default;
        for (int attempt = 0; attempt < 5; attempt++)
        {
            retry.Advance(now);
            retry.Ended(null, 0, now);
            now = retry.NextDeadline;
        }

        Assert.Equal((5, true), (_host.JoinCount, retry.IsActive));
        Assert.Equal(2, _host.Lines.FindAll(line => line.StartsWith("Info ", StringComparison.Ordinal)).Count);
        Assert.DoesNotContain(_host.Lines, line => line.StartsWith("Warn ", StringComparison.Ordinal));

        // They have joined this node meanwhile.
        _host.IsAlone = false;
        retry.Advance(now);
        retry.Ended(null, 0, now);
        Assert.Equal((false, Instant.Never), (retry.IsActive, retry.NextDeadline));
        Assert.False(_host.HasGivenUp);
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(9, 5)]
    public void A_node_that_has_found_its_cluster_warns_of_dead_addresses_only_with_a_limit(int limit, int warnings)
    {
        JoinRetry retry = New(limit);
        _host.IsAlone = false;
        for (int attempt = 0; attempt < 5; attempt++)
        {
            retry.Advance(retry.NextDeadline);
            retry.Ended("no", 0, default);
        }

        Assert.Equal(warnings, _host.Lines.FindAll(line => line.StartsWith("Warn ", StringComparison.Ordinal)).Count);
        Assert.Equal(limit == 0 ? 8 : 0, _host.Lines.FindAll(line => line.StartsWith("Debug ", StringComparison.Ordinal)).Count);

        _host.IsAlone = true;
        retry.Advance(retry.NextDeadline);
        retry.Ended("no", 0, default);
        Assert.StartsWith("Warn ", _host.Lines[^1], StringComparison.Ordinal);
    }

    [Fact]
    public void The_last_member_of_a_cluster_does_not_warn_of_dead_addresses()
    {
        _host.IsLastMember = true;
        JoinRetry retry = New(0);
        retry.Advance(default);
        retry.Ended("no", 0, default);

        Assert.StartsWith("Info agent: Join failed", _host.Lines[^1], StringComparison.Ordinal);
        Assert.True(retry.IsActive);
    }

    [Fact]
    public void One_that_is_replaced_hears_no_more_of_its_join()
    {
        JoinRetry retry = New(1);
        retry.Advance(default);
        retry.Stop();
        _host.Lines.Clear();
        retry.Ended("no", 0, default);
        Assert.Equal(Instant.Never, retry.NextDeadline);
        Assert.Empty(_host.Lines);
    }

    [Fact]
    public void An_agent_that_runs_is_not_ended_by_addresses_that_came_later()
    {
        JoinRetry retry = New(1, isOptional: true);
        for (int attempt = 0; attempt < 2; attempt++)
        {
            retry.Advance(retry.NextDeadline);
            retry.Ended("no", 0, default);
        }

        Assert.False(_host.HasGivenUp || retry.IsActive);
        Assert.Equal("Err agent: maximum retry join attempts made", _host.Lines[^1]);
    }

    [Fact]
    public void Nothing_is_tried_nor_given_up_once_the_agent_leaves()
    {
        JoinRetry waits = New(1);
        waits.Advance(default);
        waits.Ended("no", 0, default);
        JoinRetry joins = New(1);
        joins.Advance(default);
        _host.Lines.Clear();
        _host.MayJoin = false;
        waits.Advance(waits.NextDeadline);
        joins.Ended("Serf can't Join after Leave or Shutdown", 0, default);

        Assert.Equal(2, _host.JoinCount);
        Assert.Empty(_host.Lines);
        Assert.Equal((Instant.Never, Instant.Never), (waits.NextDeadline, joins.NextDeadline));
        Assert.False(waits.IsActive || joins.IsActive);
    }

    [Theory]
    [InlineData("-retry-max=0", new[] { 1, 2, 4, 8, 16, 30, 30 })]
    [InlineData("-retry-max=9", new[] { 30, 30 })]
    [InlineData("-retry-interval=30s", new[] { 30, 30 })]
    public void Without_settings_the_pause_doubles_from_a_second(string flag, int[] pauses)
    {
        AgentOptions options = AgentSetup.Check(
            Arguments.Of(["-bind=127.0.0.1", "-retry-join=a,b", flag]), new AgentMachine(() => "a", _ => true));
        JoinRetry retry = new(_host, options.ToRetryJoinOptions(), isOptional: false);

        foreach (int seconds in pauses)
        {
            Instant now = retry.NextDeadline;
            retry.Advance(now);
            retry.Ended("no route", 0, now);
            Assert.Equal(TimeSpan.FromSeconds(seconds), retry.NextDeadline - now);
        }
    }

    private JoinRetry New(int limit, bool isOptional = false) => new(
        _host,
        AgentSetup.Check(
            Arguments.Of(["-bind=127.0.0.1", "-retry-join=a,b", "-replay", "-retry-interval=90s", $"-retry-max={limit}"]),
            new AgentMachine(() => "a", _ => true)).ToRetryJoinOptions(),
        isOptional);

    private sealed class Host : JoinRetry.IHost, ILog
    {
        public List<string> Lines { get; } = [];

        public int JoinCount { get; private set; }

        public bool HasGivenUp { get; private set; }

        public ILog Log => this;

        public bool MayJoin { get; set; } = true;

        public bool IsAlone { get; set; } = true;

        public bool IsLastMember { get; set; }

        public void BeginJoin(JoinRetry retry, RetryJoinOptions options, LogLevel level)
        {
            Assert.Equal(["a", "b"], options.Addresses);
            JoinCount++;
        }

        public void GiveUp() => HasGivenUp = true;

        public void Write(LogLevel level, string text) => Lines.Add(level + " " + text);
    }
}
