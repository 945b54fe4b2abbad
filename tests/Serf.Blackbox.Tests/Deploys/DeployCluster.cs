using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;

namespace Serf.Blackbox.Deploys;

/// <summary>
/// Servers from <c>serf init</c> and <c>serf join</c>, with no handler, on which anna may deploy. The script of a deploy
/// reads its build from app.tar, and then removes both files, as many scripts do. It waits while the file
/// hold-NODE-BUILD exists, and fails while fail-NODE-BUILD does. <see cref="Check"/> fails while sick-NODE-BUILD exists.
/// </summary>
public abstract class DeployCluster : CommandCluster
{
    protected const string Web = "-tag=role=web";

    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(200);

    private readonly List<Machine> _servers = [];

    protected DeployCluster() => Write("install.sh", $"""
        build=$(head -n 1 app.tar)
        rm app.tar install.sh || exit
        cd '{Folder}'
        echo "$SERF_SELF_NAME $build" >> runs
        while [ -e "hold-$SERF_SELF_NAME-$build" ]; do sleep 0.05; done
        [ ! -e "fail-$SERF_SELF_NAME-$build" ] || ! echo "the package database is locked" >&2 || exit 100
        echo "$build" > "$SERF_SELF_NAME.build"
        """);

    /// <summary>The flag for a check, which appends the node's name to the file <c>checks</c>.</summary>
    protected string Check =>
        $"-check=cd {Folder}; echo $SERF_SELF_NAME >> checks; [ ! -e sick-$SERF_SELF_NAME-$(cat $SERF_SELF_NAME.build) ]";

    /// <summary>Sets up a server. The first one creates the cluster, and invites the others.</summary>
    protected Machine Prepare(string name, params string[] flags)
    {
        Machine server = Keep(new Machine(name, PathOf(name), NextAddress()));
        Machine.Succeed(
            _servers is [{ } first, ..]
                ? server.Join(first.Invite(), flags)
                : server.Init([$"-signer=anna:{AnnasKey}", .. flags]));
        _servers.Add(server);
        return server;
    }

    /// <summary>Sets up a server, and starts it.</summary>
    protected Machine Server(string name, params string[] flags) => Boot(Prepare(name, flags));

    /// <summary>Starts the agent, and waits until the first server knows that.</summary>
    /// <inheritdoc cref="Machine.Start" path="/param"/>
    protected Machine Boot(Machine server, params string[] prefix)
    {
        server.Start(prefix);
        _servers[0].Run("wait", $"-name={server.Name}");
        return server;
    }

    /// <summary>Ends the agent as a shutdown does, and waits until the observer knows that.</summary>
    protected void ShutDown(Machine server, Machine observer)
    {
        server.Process.Send(Signal.Terminate);
        server.Process.WaitForExit(Patience);
        AwaitMatch(observer, 0, "no member matches", "members", "-status=alive", $"-name={server.Name}");
    }

    /// <summary>Starts a command of a person whose key is in <c>SERF_SIGN</c>.</summary>
    protected SerfProcess BeginAs(string person, Machine server, params string[] arguments) => Keep(new SerfProcess(
        Binaries.Ours,
        arguments,
        new Dictionary<string, string> { ["SERF_RPC_ADDR"] = $"unix://{server.Socket}", ["SERF_SIGN"] = PathOf(person) }));

    protected CliResult Anna(Machine server, params string[] arguments) => ResultOf(BeginAs("anna", server, arguments));

    /// <summary>Writes app.tar.</summary>
    /// <param name="build">The first line of the file; by default the version.</param>
    /// <param name="size">The bytes after that line.</param>
    /// <returns>The words of a deploy with it.</returns>
    protected string[] Words(string version, string[] flags, string? build = null, int size = 0, string name = "app") =>
    [
        "deploy", $"-file={PathOf("install.sh")}",
        $"-file={Write("app.tar", $"{build ?? version}\n{new string('x', size)}")}", .. flags, name, version, "--",
        "sh", "install.sh",
    ];

    /// <summary>Deploys a version of app to the web servers.</summary>
    protected CliResult Try(Machine server, string version, params string[] flags) =>
        Anna(server, Words(version, [Web, .. flags]));

    protected void Ship(Machine server, string version, params string[] flags) =>
        AssertEnds(0, $"Kept app {version}\\. New nodes run it", Try(server, version, flags));

    /// <summary>The builds for which the script has started on a node.</summary>
    protected string Runs(string node) => string.Join(
        ' ', Recorded("runs").Select(line => line.Split(' ')).Where(words => words[0] == node).Select(words => words[1]));

    /// <returns>Null if the server does not have this tag.</returns>
    protected static string? TagOf(Machine server, string key = "kept.app") =>
        (string?)JsonNode.Parse(server.Run("members", "-format=json", $"-name={server.Name}"))!["members"]![0]!["tags"]![key];

    /// <summary>Waits for a row of <c>serf kept</c>, with single spaces, and for its exit code.</summary>
    protected CliResult AwaitRow(Machine server, int exitCode, string row) =>
        AwaitMatch(server, exitCode, $"(?m)^{Regex.Escape(row)}$", "kept");

    /// <summary>Repeats a command until it has this exit code, and its text with single spaces matches.</summary>
    protected CliResult AwaitMatch(Machine server, int exitCode, string pattern, params string[] arguments)
    {
        CliResult last = new("", "", 0);
        Eventually.True(
            $"serf {arguments[0]} on {server.Name} prints {pattern} and exits with {exitCode}",
            Patience,
            () => (last = server.Cli(arguments)).ExitCode == exitCode
                && Regex.IsMatch(Regex.Replace(last.Output + last.Error, " +", " "), pattern),
            () => $"{last}\n{string.Join('\n', Recorded("runs"))}\n{server.Process.Describe()}",
            _pause);
        return last;
    }

    protected void AwaitRun(string node, string build) =>
        Eventually.True($"{node} runs {build}", Patience, () => Recorded("runs").Contains($"{node} {build}"));

    /// <summary>The builds of which a server has stored both files.</summary>
    protected static string[] ArchivesOf(Machine server)
    {
        string store = Path.Combine(server.Folder, "events/files");
        static string FirstLine(string folder, string name) =>
            Directory.GetFiles(folder, name).SelectMany(File.ReadLines).FirstOrDefault("");
        return
        [
            .. (Directory.Exists(store) ? Directory.GetDirectories(store) : [])
                .Where(folder => FirstLine(folder, "install.sh").StartsWith("build=", StringComparison.Ordinal))
                .Select(folder => FirstLine(folder, "app.tar")),
        ];
    }
}
