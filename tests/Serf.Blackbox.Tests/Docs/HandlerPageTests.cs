using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>The scripts and tables of docs/event-handlers.md are right.</summary>
public sealed partial class HandlerPageTests : BlackboxTest
{
    private static readonly string _path = Path.Combine(Binaries.RepositoryRoot(), "docs", "event-handlers.md");

    private readonly Runbook _page = new(_path);

    [Fact]
    public void Handlers_in_sh_do_what_the_page_says() => HandlersWork("sh", string.Empty);

    [Fact]
    public void Handlers_in_Python_do_what_the_page_says()
    {
        Require.Tool("python3");
        HandlersWork("py", " no role");
    }

    [Fact]
    public void Handlers_in_Ruby_do_what_the_page_says()
    {
        Require.Tool("ruby");
        HandlersWork("rb", " no role");
    }

    [Fact]
    public void The_page_lists_all_variables_of_a_handler()
    {
        string recorder = $"env | grep -o '^SERF_[A-Z_]*' >> '{PathOf("names")}'; echo >> '{PathOf("runs")}'";
        Agent agent =
            Start("n1", "-tag", "zone=a", $"-event-store={PathOf("events")}", $"-event-handler={recorder}");

        agent.Run("event", "-coalesce=false", $"-file={Write("app.tar", "")}", "deploy");
        agent.Run("query", "-timeout=100ms", "load");

        AwaitRecorded("runs", 3);
        IEnumerable<string> listed = Variable().Matches(File.ReadAllText(_path)).Select(match => match.Groups["name"].Value);

        // Only signed events have the signers. SigningTests covers them.
        Assert.Equal(Recorded("names").Concat(["SERF_SIGNER", "SERF_RETRY_SIGNER"]).Distinct().Order(), listed.Order());
    }

    [Fact]
    public void The_command_for_a_quorum_fails_until_enough_nodes_answer()
    {
        string script = Write("ready.sh", _page["ready.sh"]);
        File.CreateSymbolicLink(PathOf("serf"), Binaries.Ours);
        string late = $"-event-handler=query:ready=test -e '{PathOf("late")}' && echo yes";
        Agent first = Start("n1", "-event-handler=query:ready=echo yes");
        Agent second = Start("n2", "-event-handler=query:ready=echo yes", $"-join={first.Gossip}");
        Start("n3", late, $"-join={second.Gossip}");
        first.AwaitStatuses("n1=alive n2=alive n3=alive");
        Dictionary<string, string> variables = new()
        {
            ["SERF_RPC_ADDR"] = first.Rpc,
            ["PATH"] = $"{Folder}:{Environment.GetEnvironmentVariable("PATH")}",
        };

        AssertHeard(("Total Responses: 2", 1), Ask);
        Write("late", string.Empty);
        AssertHeard(("Total Responses: 3", 0), Ask);

        (string Total, int ExitCode) Ask()
        {
            CliResult result = CliResult.Of("sh", variables, [script]);
            return (result.Output.TrimEnd().Split('\n')[^1], result.ExitCode);
        }
    }

    /// <summary>One script notes members, the other one does long work in the background.</summary>
    /// <param name="extension">End of their file names.</param>
    /// <param name="role">Text that the first one adds for a member without a role.</param>
    private void HandlersWork(string extension, string role)
    {
        foreach (string name in new[] { $"members.{extension}", $"work.{extension}" })
        {
            string script = extension == "sh" ? _page[name] : File.ReadAllText(Path.Combine(Examples.Folder, name));
            WriteProgram(name, script);
        }

        Agent agent = Keep(new Agent(
            Binaries.Ours,
            "web1",
            NextAddress(),
            [
                "-log-level=debug", $"-event-handler=member-join=./members.{extension}",
                $"-event-handler=user:work=./work.{extension}",
            ],
            inside: ["env", "-C", Folder])).Started();
        Agent other = Start("db1", "-tag", "zone=east", $"-join={agent.Gossip}");

        agent.Run("event", "-coalesce=false", "work", "first job");
        agent.Process.WaitForOutput("[DEBUG] agent: Event 'user' script output: \n", TimeSpan.FromSeconds(30));

        // The run is over, and its work is not.
        Assert.False(File.Exists(PathOf("work.log")));
        Assert.Equal(["first job is done"], AwaitRecorded("work.log", 1));
        Assert.Contains($"member-join db1 {other.Address}{role}", AwaitRecorded("members.log", 2));
    }

    [GeneratedRegex(@"^\| `(?<name>SERF_\w+)` \|", RegexOptions.Multiline)]
    private static partial Regex Variable();
}
