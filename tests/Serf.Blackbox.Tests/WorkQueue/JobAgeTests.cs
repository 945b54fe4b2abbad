using System;
using System.Threading;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

public sealed class JobAgeTests : BlackboxTest
{
    [Fact]
    public void A_job_that_is_older_than_handler_max_age_is_dropped_with_a_warning()
    {
        string config = Write("serf.json", "{}");
        Agent agent = Start("n1", $"-event-store={PathOf("store")}", $"-config-file={config}");
        agent.Run("queue", "-create", "mail");
        agent.Run("event", "-coalesce=false", "mail", "old");
        Thread.Sleep(TimeSpan.FromSeconds(2));

        Write("serf.json", $$"""{"handler_max_age": "1s", "event_handlers": ["one:mail={{Recorder("ran")}}"]}""");
        agent.Run("reload");

        agent.Process.WaitForOutput("The job is dropped, because it is older than handler_max_age");
        Assert.Contains("[WARN] agent: Event mail ", agent.Process.Output, StringComparison.Ordinal);
        Assert.Empty(Recorded("ran"));
    }
}
