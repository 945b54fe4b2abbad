using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>The default stores of agents that have not returned.</summary>
public sealed class UnusedStoreTests : BlackboxTest
{
    [Fact]
    public void An_old_one_is_removed_unless_it_has_work_or_is_to_be_kept_longer()
    {
        Agent finished = Start("finished", "-event-handler=user=" + Recorder("runs"));
        finished.Run("event", "-wait", "item");
        Agent jobs = Start("jobs");
        jobs.Run("queue", "-create", "mail");
        jobs.Run("event", "mail", "1");
        Agent backlog = Start("backlog", "-event-handler=user:item,retries:100=false");
        backlog.Run("event", "-coalesce=false", "item");
        Agent patient = Start("patient", "-config-file=" + Write("age.json", """{"event_store_age": "8760h"}"""));
        Agent configured = Start("configured", "-event-store=" + StateHome.StoreOf("configured"));
        Agent[] stopped = [finished, jobs, backlog, patient, configured];
        Array.ForEach(stopped, Stop);
        Agent running = Start("running");

        // The first verdict could be that of a wrong clock.
        MakeOld();
        Stop(Start("first"));
        Assert.True(Directory.Exists(StateHome.StoreOf("finished")));
        MakeOld();
        Stop(Start("second"));

        Assert.False(Directory.Exists(StateHome.StoreOf("finished")));
        Assert.All([jobs, backlog, patient, configured, running], static one => Assert.True(Directory.Exists(StateHome.StoreOf(one.Name)), one.Name));
    }

    [Fact]
    public void Two_starts_in_a_row_remove_none()
    {
        Stop(Start("old"));
        MakeOld();

        Stop(Start("first"));
        Stop(Start("second"));

        Assert.True(Directory.Exists(StateHome.StoreOf("old")));
    }

    private static void Stop(Agent agent)
    {
        agent.Process.Send(Signal.Terminate);
        agent.Process.WaitForExit();
    }

    private static void MakeOld()
    {
        DateTime then = DateTime.UtcNow.AddDays(-30);
        foreach (string path in Directory.GetFileSystemEntries(StateHome.Current, "*", SearchOption.AllDirectories))
        {
            File.SetLastWriteTimeUtc(path, then);
        }
    }
}
