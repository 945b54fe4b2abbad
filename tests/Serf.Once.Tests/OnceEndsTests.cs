using System;
using Xunit;

namespace Serf.Once.Tests;

public sealed class OnceEndsTests
{
    private const long Day = 86_400_000;

    private readonly OnceEnds _ends = new();

    [Fact]
    public void Only_a_job_that_has_failed_is_remembered()
    {
        Note("backup@2026-01-01", "ended on web1: exit status 0");
        Note("backup@2026-01-02", "started on web1");
        Note("backup@2026-01-02", "skipped on web2: still running");
        Assert.Empty(_ends.List(1));

        Note("backup@2026-01-02", "could not start on web1: not found");
        Note("backup@2026-01-01", "ended on web1: exit status 0");
        Assert.Equal([new("backup@2026-01-02", 1, "web1", "could not start: not found")], _ends.List(1));

        Note("backup@2026-01-02", "ended on web2: exit status 0");
        Assert.Equal([new("backup@2026-01-02", 1, "web2", "")], _ends.List(1));
    }

    [Fact]
    public void A_key_without_a_period_expires_sooner()
    {
        Note("backup@2026-01-01", "ended on web1: exit status 1");
        Note("mail-to-anna@example.com", "ended on web1: exit status 1");

        Assert.Equal((2, 1, 0), (_ends.List(Day).Count, _ends.List(2 * Day).Count, _ends.List(8 * Day).Count));
    }

    [Fact]
    public void A_file_of_version_1_opens()
    {
        byte[] file = Convert.FromHexString(
            "01116261636b757040323032362d31322d3330f9c8e4a5ac3404776562310d65786974207374617475732031a6663f9a");

        _ends.Load(OnceEnds.Format.Unwrap(file).Body);

        Assert.Equal("backup@2026-12-30", Assert.Single(_ends.List(0)).Key);
        Assert.Equal(file, OnceEnds.Format.Wrap(_ends.Encode()));
    }

    private void Note(string key, string text)
    {
        if (OnceEndNote.Read(key, text, wallTime: 1) is { } end)
        {
            _ends.Add(end, now: 1);
        }
    }
}
