using System;
using Serf.Cluster.Health;

namespace Serf.Once;

/// <summary>Says what ends an alarm of <c>serf once</c> (<c>docs/protocol/alarms.md#remedies</c>).</summary>
internal static class OnceRemedies
{
    public const string OfMissingVoters = "Start them. If most are gone for good: serf once -reset-voters";

    // The key follows from the failure, so it stays while somebody copies it, and changes if that try fails too.
    public static string OfJob(OnceEnd failure)
    {
        long time = Math.Max(failure.At, 0);
        long dayNumber = new DateOnly(1970, 1, 1).DayNumber + (time / TimeSpan.MillisecondsPerDay);
        DateOnly day = DateOnly.FromDayNumber((int)Math.Min(dayNumber, DateOnly.MaxValue.DayNumber));
        string key = ShellWord.Of(OnceEnd.KeyOfTry(failure.Key, day, time), OnceEnd.KeyOfTry("NAME", day, time));
        return $"Run it again on a server: serf once {key} -- COMMAND    "
            + $"If it was removed: serf once -forget {ShellWord.Of(failure.Name, "NAME")}";
    }

    public static string OfOverdueJob(string job) =>
        $"Check that cron starts it. If it was removed: serf once -forget {ShellWord.Of(job, "NAME")}";
}
