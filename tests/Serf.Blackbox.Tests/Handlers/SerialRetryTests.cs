using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

public sealed class SerialRetryTests : BlackboxTest
{
    [Fact]
    public void With_one_process_a_later_event_waits_for_a_retry_and_a_query_does_not()
    {
        Agent agent = Start(
            "n1",
            "-handler-concurrency=1",
            $"-event-store={PathOf("store")}",
            $"-event-handler=user:deploy,retries:100=cd '{Folder}' && test -e mended && echo deploy >> runs",
            $"-event-handler=user:restart=echo restart >> '{PathOf("runs")}'",
            $"-event-handler=query:mend=touch '{PathOf("mended")}'; echo done");
        agent.Run("event", "-coalesce=false", "deploy");
        agent.Run("event", "-coalesce=false", "restart");

        agent.Run("query", "mend");

        Assert.Equal(["deploy", "restart"], AwaitRecorded("runs", 2));
    }
}
