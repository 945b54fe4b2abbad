using System;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Commands;

/// <summary>Output arrives whole and in little memory, or the user is told what is wrong.</summary>
public sealed class WholeOutputTests : CommandCluster
{
    private const int LongLineSize = 15 << 20;
    private const long MemoryMax = 64 << 20;

    [Theory]
    [InlineData("-group=false")]
    [InlineData("-batch=1")]
    public void Output_that_a_node_has_overwritten_fails_the_command(string flag)
    {
        SerfProcess run = BeginAsAnna(
            Webs(1)[0], flag, $"echo begun; {Await("go")}; yes $(printf %0999d 0) | head -n 40000; {Mark}");
        run.WaitForOutput("begun", Patience);
        run.Send(Signal.Stop);
        Write("go", "");
        AwaitRecorded("runs", 1, Patience);
        run.Send(Signal.Continue);

        Assert.Equal(1, run.WaitForExit(Patience));
        Assert.Matches("(?s)1 of 1 nodes succeeded.*Error: the output of web1 is incomplete: at least", run.Error);
    }

    [Fact]
    public void Json_has_the_bytes_and_the_exit_status_on_the_command_line_and_over_http()
    {
        Agent web = Webs(1)[0];
        CliResult run = RunAsAnna(web, "-format=json", @"printf 'caf\351\n'; exit 3");
        string http = Keep(new HttpPort(web.Address)).Get($"/v1/events/{IdOf(run)}?output=true").Body;

        foreach (string output in (string[])[run.Output, http])
        {
            JsonNode[] records = [.. output.Split('\n')[..^1].Select(line => JsonNode.Parse(line)!)];
            Assert.Equal(("caf\ufffd", "Y2Fm6Q=="), ((string?)records[^2]["line"], (string?)records[^2]["line_base64"]));
            JsonNode result = records[^1]["results"]![0]!;
            Assert.Equal((3, "Y2Fm6Qo="), ((int?)result["exit_status"], (string?)result["output_base64"]));
        }

        Assert.Contains("\"exit_status\":0", RunAsAnna(web, "-format=json", "true").Output, StringComparison.Ordinal);
        Assert.Matches("\"failure\":\"signal: killed\"(?!.*exit_status)", RunAsAnna(web, "-format=json", "kill -9 $$").Output);
        Assert.Contains("\"exit_status\":3", web.Run("history", "-format=json"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("-format=text", 4)]
    [InlineData("-format=json", 6)]
    [InlineData("-group", 4)]
    [Trait("Client", "Native")]
    public void A_long_line_takes_little_memory(string flag, int growth)
    {
        Agent web = Webs(1)[0];
        Assert.Equal(0, CliResult.Of("/usr/bin/mkfifo", PathOf("pipe")).ExitCode);
        SerfProcess run = Keep(new SerfProcess("/bin/sh",
        [
            "-c", $"exec \"$0\" \"$@\" > {PathOf("pipe")}", Binaries.Ours, "run", $"-rpc-addr={web.Rpc}",
            $"-sign={PathOf("anna")}", flag, $"head -c {LongLineSize} /dev/zero; echo; seq 100000",
        ]));

        // The short lines do not fit into the pipe, so the client is still there after the long one.
        using FileStream pipe = File.OpenRead(PathOf("pipe"));
        byte[] line = new byte[growth * LongLineSize];
        pipe.ReadExactly(line);
        Assert.InRange(PeakOf(run), 1, MemoryMax);
        Assert.Equal(-1, line.AsSpan(100).IndexOf((byte)'\n'));
        pipe.CopyTo(Stream.Null);
        Assert.Equal(0, run.WaitForExit(Patience));
        Assert.InRange(PeakOf(web.Process), 1, MemoryMax);
    }

    [Fact]
    [Trait("Client", "Native")]
    public void A_long_line_takes_little_memory_in_an_agent_that_serves_it_over_http()
    {
        Agent[] webs = Webs(3);
        string id = IdOf(CliResult.Of(
            "/bin/sh", "-c", "exec \"$0\" \"$@\" >/dev/null", Binaries.Ours, "run", $"-rpc-addr={webs[0].Rpc}",
            $"-sign={PathOf("anna")}", $"head -c {LongLineSize} /dev/zero"));

        using TcpClient client = new(webs[0].Address, HttpPort.Port) { ReceiveTimeout = (int)Patience.TotalMilliseconds };
        client.GetStream().Write(Encoding.ASCII.GetBytes($"GET /v1/events/{id}?output=true&wait=5m HTTP/1.0\r\n\r\n"));
        byte[] buffer = new byte[1 << 16];
        long escapeCount = 0;
        for (int size; (size = client.GetStream().Read(buffer)) > 0;)
        {
            escapeCount += buffer.AsSpan(0, size).Count((byte)'\\');
        }

        Assert.InRange(escapeCount, 3L * LongLineSize, long.MaxValue);
        Assert.InRange(PeakOf(webs[0].Process), 1, MemoryMax);
    }

    [Fact]
    public void A_process_that_keeps_the_output_open_is_named()
    {
        File.CreateSymbolicLink(PathOf("shopd"), "/bin/sleep");
        string start = $"{PathOf("shopd")} 600 >/dev/null & echo $! >> {PathOf("children")}";
        Agent web = Node("web", Node("ci", null), AllowsAnna, $"-event-handler=user:deploy={start}");
        Agent other = Node("other", web);

        SerfProcess[] clients =
        [
            BeginAsAnna(other, "-node=web", start), Begin(other, "event", "-wait=10m", "deploy"),
        ];
        try
        {
            foreach (SerfProcess client in clients)
            {
                Eventually.True("the hint", Patience, () => client.Error.Contains("setsid", StringComparison.Ordinal), client.Describe);
                Assert.Contains(
                    Regex.Match(client.Error, @"web: waiting: the shell has ended, but shopd \(process (\d+)\)").Groups[1].Value,
                    Recorded("children"));
            }

            string id = Regex.Match(clients[1].Output, @"Event (\S+)").Groups[1].Value;
            Assert.Contains("web: not finished: the shell has ended, but shopd", other.Run("history", $"-id={id}"), StringComparison.Ordinal);
            Assert.Matches("""held_by":{"process":\d+,"name":"shopd"}""", Keep(new HttpPort(other.Address)).Get($"/v1/events/{id}").Body);
        }
        finally
        {
            _ = CliResult.Of("/bin/sh", "-c", $"kill $(cat {PathOf("children")})");
        }

        Assert.All(clients, client => Assert.Equal(0, client.WaitForExit(Patience)));
    }

    private static long PeakOf(SerfProcess process) => 1024 * long.Parse(
        Regex.Match(File.ReadAllText($"/proc/{process.Id}/status"), @"VmHWM:\s*(\d+)").Groups[1].Value, provider: null);

    private static string IdOf(CliResult run) => Regex.Match(run.Error, @"succeeded \((\S+)\)").Groups[1].Value;
}
