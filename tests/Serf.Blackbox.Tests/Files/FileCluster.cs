using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>
/// Agents whose handler appends a line to the file <c>runs</c>: node, payload, attempt, and the names of the files that
/// equal their originals. The node named ci has no handler. Agents and clients run as a <see cref="TestUser"/>.
/// </summary>
public abstract class FileCluster : BlackboxTest
{
    protected static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, (string Address, string[] Flags)> _nodes = [];
    private string[]? _inside;

    protected FileCluster()
    {
        TestUser.Begin(Folder);
        Write("deploy.sh", $$"""
            cd '{{Folder}}'
            payload=$(cat)
            same=
            [ -z "$SERF_FILE" ] || for file in "${SERF_FILE%/*}"/*; do
                ! cmp -s "$file" "${file##*/}" || same="$same ${file##*/}"
            done
            echo "$SERF_SELF_NAME $payload $SERF_EVENT_ATTEMPT$same" >> runs
            while [ -e "hold-$payload" ]; do sleep 0.05; done
            [ ! -e after.sh ] || . ./after.sh
            """);
    }

    protected string Handler(string filters = "user:deploy") => $"-event-handler={filters}=sh {PathOf("deploy.sh")}";

    /// <summary>Starts a node with an event store, and joins it to another.</summary>
    protected Agent Node(string name, Agent? other, params string[] flags)
    {
        _nodes[name] = (NextAddress(), [$"-event-store={PathOf(name + ".store")}", .. flags]);
        return Return(name, other);
    }

    /// <summary>Starts a node again, with the same address, flags and store.</summary>
    protected Agent Return(string name, Agent? other)
    {
        (string address, string[] flags) = _nodes[name];
        return Joined(new Agent(Binaries.Ours, name, address, [HttpPort.Flag(address), .. flags], inside: _inside), other);
    }

    /// <summary>Nodes that start from now on share another boot ID, with their clients.</summary>
    protected void UseOtherBootId()
    {
        Require.MountNamespaces();
        string mount = $"mount --bind {Write("boot", "other")} /proc/sys/kernel/random/boot_id";
        _inside = ["unshare", "-m", "sh", "-c", mount + " && exec \"$@\"", "sh"];
    }

    /// <summary>Starts a node whose store is on a disk of its own with 4 MiB.</summary>
    protected Agent NodeWithSmallDisk(string name, Agent? other, params string[] flags)
    {
        string disk = Directory.CreateDirectory(PathOf(name + ".disk")).FullName;
        string[] inside = ["unshare", "-m", "sh", "-c", $"mount -t tmpfs -o size=4m none {disk} && exec \"$@\"", "sh"];
        return Joined(
            new Agent(Binaries.Ours, name, NextAddress(), [$"-event-store={disk}/events", .. flags], null, inside), other);
    }

    protected Agent Joined(Agent agent, Agent? other)
    {
        Keep(agent).Started();
        if (other != null)
        {
            agent.Run("join", other.Gossip);
            AwaitStatus(other, agent, "alive");
        }

        return agent;
    }

    protected static void AwaitStatus(Agent observer, Agent member, string status) => Eventually.True(
        $"{observer.Name} sees {member.Name} {status}",
        Patience,
        () => observer.Statuses().Split(' ').Contains($"{member.Name}={status}"));

    protected static void End(Agent agent, Signal signal)
    {
        agent.Process.Send(signal);
        agent.Process.WaitForExit(Patience);
    }

    /// <summary>Writes a file of random bytes.</summary>
    /// <returns>The flag that sends it.</returns>
    protected string Archive(string name = "app.tar", int size = 700_000)
    {
        File.WriteAllBytes(PathOf(name), System.Security.Cryptography.RandomNumberGenerator.GetBytes(size));
        return $"-file={PathOf(name)}";
    }

    protected string Setting(string json) => $"-config-file={Write($"{Guid.NewGuid()}.json", $"{{{json}}}")}";

    /// <summary>The names of the files with this extension in the store of a node.</summary>
    protected string[] Stored(string node, string extension = "tar") =>
    [
        .. Directory.GetFiles(PathOf(node + ".store"), $"*.{extension}", SearchOption.AllDirectories)
            .Select(path => Path.GetFileName(path)).Order(),
    ];

    /// <summary>Sends an event and waits for its results.</summary>
    protected static CliResult Deploy(Agent agent, params string[] arguments) =>
        agent.Cli(["event", "-wait", "-coalesce=false", .. arguments]);

    /// <summary>Makes <paramref name="web"/> wait for app.tar, which only the frozen <paramref name="ci"/> has.</summary>
    /// <returns>The ID of the event.</returns>
    protected string StallFetch(Agent ci, Agent web)
    {
        Write("hold-v0", "");
        ci.Run("event", "-coalesce=false", "deploy", "v0");
        AwaitRecorded("runs", 1, Patience);
        string id = ci.Run("event", "-print-id", "-coalesce=false", Archive(), "deploy", "v1").Trim();
        AwaitOutput(web, id, "history");
        ci.Process.Send(Signal.Stop);
        File.Delete(PathOf("hold-v0"));
        AwaitOutput(web, "waits for", "handlers");
        return id;
    }

    protected static void AwaitOutput(Agent agent, string text, params string[] command)
    {
        string last = "";
        Eventually.True(
            $"'{text}' from {string.Join(' ', command)}",
            Patience,
            () => (last = agent.Cli(command).Output).Contains(text, StringComparison.Ordinal),
            () => last + agent.Process.Describe());
    }

    protected static void AssertEnds(int exitCode, string pattern, CliResult result) => Assert.True(
        result.ExitCode == exitCode && System.Text.RegularExpressions.Regex.IsMatch(result.Output + result.Error, pattern),
        $"Expected {exitCode} and {pattern}, got {result.ExitCode}:\n{result.Output}{result.Error}");
}
