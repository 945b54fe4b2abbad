using System;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>The agent says what <c>handler_concurrency</c> holds back.</summary>
public sealed class HandlerWaitTests : BlackboxTest
{
    private const string Warning = "The queue \"mail\" has concurrency:2, but 'handler_concurrency' limits";

    private string Store => $"-event-store={PathOf("store")}";

    [Theory]
    [InlineData("exit 1", "waits for the retry of script 'sh ")]
    [InlineData("while [ -e \"$0\" ]; do sleep 0.1; done", "waits for script 'sh ")]
    public void With_one_process_the_list_names_the_script_ahead(string script, string expected)
    {
        Agent agent = Start(
            "n1",
            Store,
            "-handler-concurrency=1",
            $"-event-handler=user:deploy,retries:100=sh {Write("deploy.sh", script)}",
            "-event-handler=user:restart=true");

        agent.Run("event", "-coalesce=false", "deploy");
        agent.Run("event", "-coalesce=false", "restart");

        Eventually.True(
            "the reason for the wait",
            Eventually.Patience,
            () => agent.Run("handlers").Contains("none, " + expected, StringComparison.Ordinal),
            DescribeAll);
    }

    [Theory]
    [InlineData("-event-handler", 1, true)]
    [InlineData("-event-handler", 2, false)]
    [InlineData("-event-handler", 0, false)]
    [InlineData("-event-worker", 1, false)]
    public void A_start_and_a_reload_warn_if_the_setting_overrides_a_queue(string flag, int limit, bool warns)
    {
        Agent agent = Start("n1", Store, $"-handler-concurrency={limit}", $"{flag}=one:mail,concurrency:2=true");
        Assert.Equal(warns, (agent.Process.Output + agent.Process.Error).Contains(Warning, StringComparison.Ordinal));

        CliResult reload = agent.Cli("reload");

        Assert.Equal(0, reload.ExitCode);
        Assert.Equal(warns, (reload.Output + reload.Error).Contains(Warning, StringComparison.Ordinal));
    }
}
