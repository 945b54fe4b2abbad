using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>
/// Kernels without a system call, and sandboxes that forbid one. strace refuses the call to the agent and its commands.
/// </summary>
public sealed class SandboxTests : BlackboxTest
{
    // All calls of the program and its runtime that Linux 3.2 does not have.
    private const string Newer = "?getrandom,?statx,?membarrier,?rseq,?clone3,?pidfd_open,?memfd_create,?close_range,"
        + "?faccessat2,?copy_file_range,?preadv2,?openat2,?renameat2,?epoll_pwait2";

    // Older calls that the program can replace or does not need.
    private const string Replaceable = "eventfd2,ppoll,recvmmsg,madvise,fsync,flock,prctl,sched_getaffinity,get_mempolicy,"
        + "ioctl,fadvise64,statfs,sysinfo,readlink,fchmod,fchown";

    [Theory]
    [InlineData(10)]
    [InlineData(26)]
    public void Too_few_descriptors_are_an_error_and_no_crash(int count)
    {
        using Process agent = Process.Start(new ProcessStartInfo(
            "sh", ["-c", $"ulimit -n {count}; exec \"$0\" agent -bind=127.0.0.1:0 -rpc-addr=127.0.0.1:0", Binaries.Ours])
        {
            RedirectStandardOutput = true,
        })!;

        string output = agent.StandardOutput.ReadToEnd();
        agent.WaitForExit();

        Assert.StartsWith($"==> The limit of open files is {count}, ", output, StringComparison.Ordinal);
        Assert.Equal(1, agent.ExitCode);
    }

    // The limit does not bind root, and it counts all processes of a user. So strace refuses the threads.
    [Fact]
    public void A_thread_that_cannot_start_is_an_error_and_no_crash()
    {
        Require.Tool("strace");
        foreach (int first in (int[])[2, 3, 5])
        {
            using Process agent = Process.Start(new ProcessStartInfo(
                "strace",
                ["-o", "/dev/null", "-e", $"inject=clone,clone3:error=EAGAIN:when={first}+", Binaries.Ours, "agent",
                    "-bind=127.0.0.1:0", "-rpc-addr=127.0.0.1:0"])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;

            string error = agent.StandardError.ReadToEnd();
            agent.WaitForExit();

            Assert.StartsWith("Cannot start a thread. ", error, StringComparison.Ordinal);
            Assert.Equal(1, agent.ExitCode);
        }
    }

    [Theory]
    [InlineData(500_000)]
    [InlineData(2_200_000)]
    public void An_agent_fits_into_a_limited_address_space(int kilobytes)
    {
        string limited = WriteProgram("limited", $"#!/bin/sh\nulimit -v {kilobytes}\nexec '{Binaries.Ours}' \"$@\"\n");

        Agent agent = StartOf(limited, "limited", "-event-handler=query=echo \"<$DOTNET_GCRegionRange>\"");

        Assert.Contains("'limited': <>\n", agent.Run("query", "range"), StringComparison.Ordinal);
    }

    [Fact]
    public void Calls_that_old_kernels_lack_are_not_missed()
    {
        Require.Tool("strace");
        LivesWithout(Newer, "ENOSYS");
    }

    [Fact]
    public void Calls_that_old_sandboxes_forbid_are_not_missed()
    {
        Require.Tool("strace");
        LivesWithout(Newer, "EPERM");
    }

    [Fact]
    public void Calls_that_have_a_substitute_are_not_missed()
    {
        Require.Tool("strace");
        LivesWithout(Replaceable, "ENOSYS");
        LivesWithout(Replaceable, "EPERM");
    }

    [Fact]
    public void Figures_of_sockets_that_the_kernel_does_not_keep_end_no_agent()
    {
        Require.Tool("strace");
        Agent agent = StartWithout("getsockopt", "ENOPROTOOPT");

        // More datagrams than one read takes. The agent then asks for the number of dropped ones.
        using Socket socket = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
        IPEndPoint target = new(IPAddress.Parse(agent.Address), Agent.GossipPort);
        for (int number = 0; number < 5000; number++)
        {
            socket.SendTo([0xFF], target);
        }

        Eventually.True("all were read", TimeSpan.FromSeconds(20), () => agent.WaitingDatagramSize == 0);
        Assert.Equal(0, Ask(agent, "info").ExitCode);
        Assert.Equal("Graceful leave complete\n", Ask(agent, "leave").Output);
        Assert.Equal(0, agent.Process.WaitForExit());
    }

    [Fact]
    public void A_small_receive_buffer_is_told_once_with_the_way_to_a_larger_one()
    {
        Require.Tool("strace");
        Agent friend = Start("friend");
        Agent agent = StartWithout("setsockopt", "EPERM", $"-join={friend.Gossip}");
        friend.AwaitStatuses("alone=alive friend=alive");
        agent.Process.WaitForOutput("Received event: member-join");

        string line = Assert.Single(
            agent.Process.Lines.Select(line => line.Text),
            text => text.Contains("receive buffer", StringComparison.Ordinal));
        Assert.Matches(
            @"\[WARN\] agent: .* limited to \d+ bytes: .*: sysctl -w net\.core\.rmem_max=4194304$", line.TrimEnd());
    }

    [Fact]
    public void Signatures_work_without_the_newer_calls()
    {
        Require.Tool("strace");
        foreach (string error in (string[])["ENOSYS", "EPERM"])
        {
            string key = PathOf("key" + error);
            CliResult made = RunWithout(Newer, error, "keygen", "-sign", key, "-passphrase");
            Assert.Equal((0, string.Empty), (made.ExitCode, made.Error));
            string signers = Write("signers.json", $$"""{"signers": {"deploy": ["anna:{{made.Output.Trim()}}"]} }""");
            Agent agent = StartWithout(
                Newer, error, $"-config-file={signers}", $"-snapshot={PathOf("snapshot" + error)}",
                "-event-handler=query:deploy=echo $SERF_SIGNER");

            CliResult asked = RunWithout(Newer, error, "query", $"-rpc-addr={agent.Rpc}", $"-sign={key}", "deploy");

            Assert.Contains("Response from 'alone': anna", asked.Output, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void Without_random_numbers_libsodium_does_not_abort_the_program()
    {
        Require.Isolation("strace");
        Assert.Equal(0, CliResult.Of(Binaries.Ours, "keygen", "-sign", PathOf("key")).ExitCode);

        // In its own mount namespace, the program sees an empty /dev.
        string[] sandbox =
        [
            "-rm", "sh", "-c", "mount -t tmpfs none /dev && exec \"$@\"", "sh",
            "strace", "-f", "-o", PathOf("trace"), "-e", "inject=getrandom:error=ENOSYS", Binaries.Ours,
        ];
        CliResult result = CliResult.Of("unshare", [.. sandbox, "keygen", $"-public={PathOf("key")}"]);

        Assert.Equal(0, CliResult.Of("unshare", [.. sandbox, "version", "-v"]).ExitCode);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("no random numbers: /dev/urandom", result.Output + result.Error, StringComparison.Ordinal);
    }

    [Fact]
    public void A_watch_without_files_in_memory_uses_the_temporary_directory()
    {
        Require.Tool("strace");
        Agent agent = Start("alone");
        string directory = PathOf("temporary");
        using SerfProcess watch = new(
            "env",
            [$"TMPDIR={directory}", "strace", .. Without(Newer, "ENOSYS"), Binaries.Ours, "watch", $"-rpc-addr={agent.Rpc}", "--", "cat"]);
        Eventually.True(
            "the missing directory is reported",
            TimeSpan.FromSeconds(30),
            () => watch.Error.Contains($"cannot store its input in {directory}", StringComparison.Ordinal));

        Directory.CreateDirectory(directory);

        Eventually.True(
            "the command has printed the list", TimeSpan.FromSeconds(60), () => watch.Output.Contains("alive", StringComparison.Ordinal));
        Assert.Empty(Directory.GetFileSystemEntries(directory));
    }

    private static string[] Without(string calls, string error) =>
        ["-D", "-f", "-o", "/dev/null", "-e", $"trace={calls}", "-e", $"inject={calls}:error={error}"];

    private static CliResult RunWithout(string calls, string error, params string[] arguments) => CliResult.Of(
        "strace",
        new Dictionary<string, string> { ["SERF_SIGN_PASSPHRASE"] = "secret" },
        [.. Without(calls, error), Binaries.Ours, .. arguments]);

    private static CliResult Ask(Agent agent, params string[] arguments) => CliResult.Of(
        Binaries.Ours, new Dictionary<string, string> { ["SERF_RPC_ADDR"] = agent.Rpc }, arguments);

    // The tracer is not the parent of the agent, so the test sees its signals and its exit status.
    private Agent StartWithout(string calls, string error, params string[] flags) => Keep(new Agent(
        Binaries.Ours, "alone", NextAddress(), ["-profile=local", .. flags],
        inside: ["strace", .. Without(calls, error)])).Started();

    private void LivesWithout(string calls, string error)
    {
        string key = Keys.First;
        string keys = Write("keys" + error, $"[\"{key}\"]");
        string tags = PathOf("tags" + error);
        string snapshot = PathOf("snapshot" + error);
        Agent friend = Start("friend", "-profile=local", $"-encrypt={key}", "-event-handler=query:who=echo friend");
        Agent agent = StartWithout(
            calls,
            error,
            $"-keyring-file={keys}",
            $"-tags-file={tags}",
            $"-snapshot={snapshot}",
            $"-join={friend.Gossip}",
            "-event-handler=query:who=echo alone",
            $"-event-handler=user={Recorder("runs" + error)}");

        agent.AwaitStatuses("alone=alive friend=alive");
        friend.Run("event", "-coalesce=false", "deploy", "v1");
        Assert.Contains("|deploy|", AwaitRecorded("runs" + error, 1)[0], StringComparison.Ordinal);
        string answers = agent.Run("query", "who");
        Assert.Contains("Response from 'alone': alone", answers, StringComparison.Ordinal);
        Assert.Contains("Response from 'friend': friend", answers, StringComparison.Ordinal);
        agent.Run("tags", "-set", "role=web");
        Assert.Contains("web", File.ReadAllText(tags), StringComparison.Ordinal);

        // On a busy disk, the node may save the key only after the query has ended.
        Eventually.True(
            "both confirm the key", TimeSpan.FromSeconds(30), () => agent.Cli("keys", "-install", Keys.Second).ExitCode == 0);
        Assert.Contains(Keys.Second, File.ReadAllText(keys), StringComparison.Ordinal);
        Assert.Contains("goroutines", agent.Run("info"), StringComparison.Ordinal);
        Assert.Matches("^[A-Za-z0-9+/]{43}=\n$", agent.Run("keygen"));
        Eventually.True(
            "the snapshot names the friend",
            TimeSpan.FromSeconds(10),
            () => File.ReadAllText(snapshot).Contains("alive: friend ", StringComparison.Ordinal));
        Assert.Equal("Graceful leave complete\n", agent.Run("leave"));
        Assert.Equal(0, agent.Process.WaitForExit());
    }
}
