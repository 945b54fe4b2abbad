using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.WorkQueue;

/// <summary>Jobs whose payload does not fit into an event. Each worker answers with the size of what it got.</summary>
public sealed class LargeJobTests : BlackboxTest
{
    private const int Mebibyte = 1 << 20;
    private const string Script = "-event-handler=one:hooks=test -z \"$SERF_FILE\" && tr -cd x | wc -c";

    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    [Theory]
    [InlineData(Script)]
    [InlineData("""-event-worker=one:hooks=python3 -uc "for line in open(0): print('ok', len(eval(line)['payload']))" """)]
    public void A_worker_gets_a_mebibyte_as_its_payload_and_the_file_goes_with_the_job(string worker)
    {
        Require.Tool("python3");
        Agent sender = StartWithPort("a");
        Start("b", Store("b"), $"-join={sender.Gossip}", worker);
        AwaitWorker(sender);
        using HttpPort port = new(sender.Address);

        (int status, string body) = port.Post("/v1/event/hooks?wait=1m&delay=1s", new string('x', Mebibyte), key: "k");
        CliResult lines = Shell($"head -c {Mebibyte} /dev/zero | tr '\\0' x | \"$0\" event -rpc-addr={sender.Rpc} -stdin -wait hooks");

        Assert.True(status == 200 && body.Contains($"\"output\":\"{Mebibyte}", StringComparison.Ordinal), body);
        Assert.True(lines.ExitCode == 0, $"{lines}");
        Assert.Contains("\"repeat\":true", port.Post("/v1/event/hooks?delay=1s", new string('x', Mebibyte), key: "k").Body, StringComparison.Ordinal);
        Assert.Contains(": 50000", sender.Run("event", "-wait", "hooks", new string('x', 50_000)), StringComparison.Ordinal);
        Eventually.True("the payloads are removed", TimeSpan.FromSeconds(90), () => PayloadCount("a") + PayloadCount("b") == 0);
    }

    [Fact]
    public void No_line_overtakes_one_that_is_just_too_large_for_its_event()
    {
        Agent agent = Start("a", Store("a"), $"-event-handler=one:hooks=echo $SERF_USER_LTIME $(head -c 2) >>{PathOf("runs")}");
        string[] numbers = [.. Enumerable.Range(10, 12).Select(static number => $"{number}")];
        string input = Write("lines", string.Concat(numbers.Select(static (number, index) => number.PadRight(index % 2 * 9196, 'x') + "\n")));

        CliResult sent = Shell($"\"$0\" event -rpc-addr={agent.Rpc} -stdin hooks <{input}");

        Assert.True(sent.ExitCode == 0, $"{sent}");
        Eventually.True("all have run", _patience, () => File.Exists(PathOf("runs")) && File.ReadAllLines(PathOf("runs")).Length == numbers.Length);
        Assert.Equal(numbers, File.ReadAllLines(PathOf("runs")).Select(static line => line.Split(' '))
            .OrderBy(static words => words[0].PadLeft(20), StringComparer.Ordinal).Select(static words => words[1]));
    }

    [Fact]
    public void A_signature_covers_a_large_payload()
    {
        string key = CliResult.Of(Binaries.Ours, "keygen", $"-sign={PathOf("key")}").Output.Trim();
        string signers = Write("signers.json", $$$"""{"signers": {"*": ["anna:{{{key}}}"]}}""");
        Agent agent = Start("a", Store("a"), $"-config-file={signers}", Script);

        string output = agent.Run("event", $"-sign={PathOf("key")}", "-wait", "hooks", new string('x', 50_000));
        agent.Run("event", $"-sign={PathOf("key")}", "hooks", new string('x', 9100));

        Assert.Contains(": 50000", output, StringComparison.Ordinal);
        Assert.NotEqual(0, agent.Cli("event", "-wait", "hooks", new string('x', 50_000)).ExitCode);
    }

    [Fact]
    public void A_job_outlives_its_killed_sender_and_is_listed_without_its_payload()
    {
        Agent sender = StartWithPort("a");
        Agent holder = Start("b", Store("b"), $"-join={sender.Gossip}");
        holder.Run("wait", "-alive=2");
        sender.Run("queue", "-create", "hooks");
        string id = sender.Run("event", "-print-id", "hooks", new string('x', 50_000)).Trim();
        Eventually.True("a member has the payload", _patience, () => PayloadCount("b") == 1);

        sender.Process.Send(Signal.Kill);

        JsonNode job = JsonNode.Parse(holder.Run("queue", "-format=json", "-list", "hooks"))!["jobs"]![0]!;
        Assert.Equal((id, true, null), ((string)job["id"]!, (bool)job["large_payload"]!, job["payload"]));
        Start("c", Store("c"), $"-join={holder.Gossip}", $"-event-handler=one:hooks=tr -cd x | wc -c >> {PathOf("sizes")}");
        Assert.Equal(["50000"], AwaitRecorded("sizes", 1, TimeSpan.FromMinutes(2)));
    }

    // Signatures cover this ID, and later releases must find the file under this name.
    [Fact]
    public void A_payload_is_one_file_that_is_named_after_its_content_and_is_read_after_a_restart()
    {
        const string Id = "951293ba0a6ef00e89d97cfa3316963d32ec4acd2e71918ee90b64fc2c71d15d";
        Agent first = Start("a", Store("a"));
        first.Run("queue", "-create", "hooks");
        first.Run("event", "hooks", new string('x', 50_000));
        first.Process.Send(Signal.Kill);
        first.Process.WaitForExit();

        Assert.Equal([PathOf($"a/files/{Id}.payload")], Directory.GetFileSystemEntries(PathOf("a/files")));
        Assert.Equal(new string('x', 50_000), File.ReadAllText(PathOf($"a/files/{Id}.payload")));
        Start("a", Store("a"), $"-event-handler=one:hooks=tr -cd x | wc -c >> {PathOf("sizes")}");
        Assert.Equal(["50000"], AwaitRecorded("sizes", 1, TimeSpan.FromMinutes(2)));
    }

    [Fact]
    public void Jobs_beyond_half_of_the_file_store_or_a_mebibyte_are_refused()
    {
        Agent agent = StartWithPort("a", "-config-file=" + Write("small.json", """{"file_store_size": "8MiB"}"""));
        agent.Run("queue", "-create", "hooks");
        using HttpPort port = new(agent.Address);

        (int Status, string Body)[] answers = [.. "abcd".Select(letter => port.Post("/v1/event/hooks", new string(letter, Mebibyte)))];

        Assert.Equal([200, 200, 200, 503], answers.Select(answer => answer.Status));
        Assert.Contains("jobs fill half of file_store_size", answers[3].Body, StringComparison.Ordinal);
        Assert.Equal(413, port.Post("/v1/event/hooks", new string('x', Mebibyte + 1)).Status);
        Assert.Equal(400, port.Post("/v1/event/other", new string('x', 50_000)).Status);
        agent.Run("queue", "-clear", "hooks");
        Assert.Equal(200, port.Post("/v1/event/hooks", new string('d', Mebibyte)).Status);
    }

    private static CliResult Shell(string command) => CliResult.Of("sh", "-c", command, Binaries.Ours);

    private static void AwaitWorker(Agent agent) =>
        Eventually.True("a job runs", _patience, () => agent.Cli("event", "-wait=10s", "hooks", "x").ExitCode == 0);

    private string Store(string name) => $"-event-store={PathOf(name)}";

    private int PayloadCount(string name) => Directory.Exists(PathOf($"{name}/files"))
        ? Directory.GetFiles(PathOf($"{name}/files"), "*.payload").Length
        : 0;

    private Agent StartWithPort(string name, params string[] flags)
    {
        string address = NextAddress();
        return Keep(new Agent(Binaries.Ours, name, address, [HttpPort.Flag(address), Store(name), .. flags])).Started();
    }
}
