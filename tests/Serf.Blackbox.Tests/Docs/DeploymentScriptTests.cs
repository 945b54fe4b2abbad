using System;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>Runs single scripts of the example deployment, with stand-ins for the system's programs.</summary>
public sealed class DeploymentScriptTests : BlackboxTest
{
    private readonly PageShell _shell;

    public DeploymentScriptTests()
    {
        Require.Isolation();
        _shell = Keep(new PageShell(Folder));
        _shell.Run("mkdir -p bin run etc/nginx/conf.d usr/local/bin; export PATH=$PWD/bin:$PATH");
        Write("settings.sh", Examples.Deployment("settings.sh"));
        WriteTool("systemctl", """case $1 in is-active) [ -z "$STOPPED" ];; show) echo "$START_ID";; esac""");
        WriteTool("curl", """[ -z "$SILENT" ]""");
        WriteTool("date", "echo $NOW");
        foreach (string name in (string[])["journalctl", "useradd", "chown", "nginx"])
        {
            WriteTool(name, "");
        }
    }

    [Fact]
    public void The_uptime_counts_from_the_first_answer_after_each_start()
    {
        const string TooEarly = "(?s)^myapp has not yet answered for 10 seconds.*status 1";
        WriteScript("app/check.sh");

        Assert.Equal("\nstatus 1\n", _shell.Run("START_ID=a NOW=100 SILENT=1 sh script"));
        Assert.Matches(TooEarly, _shell.Run("START_ID=a NOW=120 sh script"));
        Assert.Matches(TooEarly, _shell.Run("START_ID=a NOW=129 sh script"));
        Assert.Equal("", _shell.Run("START_ID=a NOW=130 sh script"));
        Assert.Matches(TooEarly, _shell.Run("START_ID=b NOW=150 sh script"));
        Assert.Equal("", _shell.Run("START_ID=b NOW=160 sh script"));
    }

    [Fact]
    public void An_answer_does_not_count_while_the_unit_is_not_running()
    {
        WriteScript("app/check.sh");
        _shell.Run("START_ID=a NOW=100 sh script");

        Assert.Equal(
            "myapp is not running. Does another process hold port 8080?\nstatus 1\n",
            _shell.Run("START_ID=a NOW=120 STOPPED=1 sh script"));
    }

    [Theory]
    [InlineData("CHECK_TIMEOUT=10s")]
    [InlineData("UPTIME_SECONDS=90")]
    public void A_timeout_that_no_release_can_meet_is_refused(string setting)
    {
        _shell.Run($"cp -r '{Examples.Folder}/deployment' deploy; echo {setting} >> deploy/settings.sh");

        Assert.Equal(
            "CHECK_TIMEOUT in deploy/settings.sh must be longer than UPTIME_SECONDS\nstatus 1\n",
            _shell.Run("sh deploy/release.sh v1"));
    }

    [Theory]
    [InlineData("anna's box")]
    [InlineData("""a "b" $HOME `pwd` \n & \""")]
    public void The_name_of_a_node_reaches_the_environment_as_text(string name)
    {
        WriteScript("config/install.sh");
        Write("name", name);
        _shell.Run("mkdir files; cp settings.sh files; cd files; touch run secrets.env");

        Assert.Equal("", _shell.Run("SERF_SELF_NAME=$(cat ../name) sh ../script"));
        Assert.Equal(name, _shell.Run("""(. ../etc/myapp.env; printf %s "$NODE_NAME")"""));
    }

    [Fact]
    public void The_load_balancer_takes_no_address_from_a_name_or_a_tag()
    {
        WriteScript("balancer/upstream");
        Write("members", """
            x 127.0.0.99:1 alive    127.0.0.1:7946  alive  note=a 127.0.0.99:1 alive
            web  2                  [::1]:7946      alive
            y  127.0.0.99:1  alive  127.0.0.3:7946  alive
            """);

        Assert.StartsWith("Left out", _shell.Run("sh script < members"), StringComparison.Ordinal);
        Assert.Equal(
            "upstream @NAME@ {\n    server 127.0.0.1:@PORT@;\n    server [::1]:@PORT@;\n}\n",
            _shell.Run("cat etc/nginx/conf.d/*.conf"));
    }

    [Theory]
    [InlineData("role=web,sick.@NAME@=yes", "role=web", " backup", "")]
    [InlineData("role=web", "note=a  b,maintenance=yes", "", " backup")]
    [InlineData("sick.other=yes", "note=maintenance=yes", "", "")]
    [InlineData("sick.@NAME@=yes", "sick.@NAME@=yes", "", "")]
    public void The_load_balancer_avoids_a_tagged_server_only_while_it_has_another(
        string firstTags, string secondTags, string firstUse, string secondUse)
    {
        WriteScript("balancer/upstream");
        Write("members", $"web1  127.0.0.1:7946  alive  {firstTags}\nweb2  127.0.0.2:7946  alive  {secondTags}\n");

        Assert.Equal(
            "upstream @NAME@ {\n"
                + $"    server 127.0.0.1:@PORT@{firstUse};\n    server 127.0.0.2:@PORT@{secondUse};\n}}\n",
            _shell.Run("sh script < members; cat etc/nginx/conf.d/*.conf"));
    }

    /// <summary>Saves a file of the example as <c>script</c>, with its paths moved into the test's folder.</summary>
    private void WriteScript(string file) => Write(
        "script",
        Regex.Replace(Examples.Deployment(file), "/(etc|run|srv|usr/local/bin|var/lib)/", path => Folder + path.Value));

    private void WriteTool(string name, string script) => WriteProgram($"bin/{name}", $"#!/bin/sh\n{script}\n");
}
