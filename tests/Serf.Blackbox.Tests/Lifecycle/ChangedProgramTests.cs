using System;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Lifecycle;

/// <summary>A reload names the persistent handlers that go on with old code.</summary>
public sealed class ChangedProgramTests : BlackboxTest
{
    [Theory]
    [InlineData("one:mail", "DIR/current/mailer DIR/ledger")]
    [InlineData("user:mail", "DIR/current/mailer DIR/ledger")]
    [InlineData("one:mail", "sh -e 'DIR/current/my mailer.sh' DIR/ledger")]
    [InlineData("one:mail", "cd DIR/current && ./mailer DIR/ledger; exit")]
    [InlineData("one:mail", "DIR/wrapper")]
    public void Each_reload_warns_until_the_advice_is_followed(string filter, string command)
    {
        command = command.Replace("DIR", Folder, StringComparison.Ordinal);
        WriteProgram("wrapper", $"#!/bin/sh\nexec {Folder}/current/mailer {Folder}/ledger\n");
        Write("ledger", "");
        Release("v1");
        Agent agent = Start("n1", $"-event-store={PathOf("store")}", Configure($"{filter}={command}"));
        Send(agent);
        Assert.Equal("", Reload(agent));

        Release("v2");

        string warning = $"The persistent handler '{command}' keeps running its old program, although {Folder}/current/";
        Assert.StartsWith("Warning: " + warning, Reload(agent), StringComparison.Ordinal);
        agent.Process.WaitForOutput("[WARN] agent: " + warning);
        Send(agent);
        Assert.Contains(" # v2", Reload(agent), StringComparison.Ordinal);

        Configure($"{filter}={command} # v2");
        Assert.Equal("", Reload(agent));
        Send(agent);
        Assert.Equal("", Reload(agent));
        Assert.Equal(["v1", "v1", "v2"], Recorded("ledger"));
    }

    [Fact]
    public void Only_handlers_that_run_are_named_and_each_only_once()
    {
        Release("v1");
        string command = $"{Folder}/current/mailer {Folder}/";
        Agent agent = Start(
            "n1",
            $"-event-worker=user:mail,user:fax={command}first",
            $"-event-worker=user:mail={command}second",
            $"-event-worker=user:fax={command}unstarted",
            $"-event-handler=user:mail={command}plain");
        Send(agent);

        File.AppendAllText(PathOf("v1/mailer"), "# Edited in place.\n");

        string[] warnings = Reload(agent).TrimEnd().Split('\n');
        Assert.Equal([command + "first", command + "second"], Array.ConvertAll(warnings, line => line.Split('\'')[1]));
    }

    private static void Send(Agent agent) => agent.Run("event", "-wait", "-coalesce=false", "mail", "x");

    private static string Reload(Agent agent)
    {
        CliResult reload = agent.Cli("reload");
        Assert.Equal((0, "Reload complete\n"), (reload.ExitCode, reload.Output));
        return reload.Error;
    }

    private string Configure(string worker) =>
        "-config-file=" + Write("c.json", new JsonObject { ["event_workers"] = new JsonArray(worker) }.ToJsonString());

    private void Release(string version)
    {
        string text = $"#!/bin/sh\nwhile read -r _; do echo {version} >>\"$1\"; echo ok; done\n";
        Directory.CreateDirectory(PathOf(version));
        WriteProgram($"{version}/mailer", text);
        Write($"{version}/my mailer.sh", text);
        File.Delete(PathOf("current"));
        File.CreateSymbolicLink(PathOf("current"), version);
    }
}
