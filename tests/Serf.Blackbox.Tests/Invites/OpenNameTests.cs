using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;
using static Serf.Blackbox.Invites.Machine;

namespace Serf.Blackbox.Invites;

/// <summary><c>-allow-unsigned</c>, and what senders without a key are told.</summary>
public sealed class OpenNameTests : InviteTest
{
    private string Worker => $"one:queue=cat >> {PathOf("runs")}";

    [Fact]
    public void Each_way_in_is_refused_until_the_name_is_open_and_after_it_is_closed()
    {
        Machine web1 = Protected("web1");
        Succeed(web1.Init($"-event-handler={Worker}", "-event-handler=user:deploy=true", HttpPort.Flag(web1.Address)));
        web1.Start().AwaitAlive(1);
        using HttpPort http = new(web1.Address);
        AssertRefused("queue");

        string output = Succeed(web1.Init("-allow-unsigned=queue"));
        Assert.Contains($"with any payload:\n  {Worker}\n", output, StringComparison.Ordinal);
        Assert.DoesNotContain("user:deploy", output, StringComparison.Ordinal);
        Assert.Contains("queue = unsigned", web1.Run("info"), StringComparison.Ordinal);
        Assert.Contains("name=\"queue\",signer=\"unsigned\"", http.Get("/metrics").Body, StringComparison.Ordinal);
        Assert.Empty(web1.Cli("event", "-coalesce=false", "queue", "command").Error);
        Assert.Matches("""^{"id":"[^"]+"}\n$""", http.Post("/v1/event/queue", "http").Body);
        Succeed(SendWithPython(web1, "queue"));
        Assert.Equivalent((string[])["command", "http", "python"], AwaitRecorded("runs", 3));
        AssertRefused("deploy");

        Succeed(web1.Init("-require-signed=queue"));
        AssertRefused("queue");
        Assert.DoesNotContain("signers", File.ReadAllText(web1.Configuration), StringComparison.Ordinal);

        void AssertRefused(string name)
        {
            Fail(web1.Cli("event", name), "-sign=KEY", "-allow-unsigned=NAME");
            Fail(SendWithPython(web1, name), "it is not signed");
            (int status, string body) = http.Post($"/v1/event/{name}", "");
            Assert.Equal(403, status);
            Assert.Contains("-allow-unsigned=NAME", body, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_new_server_gets_an_open_prefix_with_its_exceptions_unless_it_declines()
    {
        (Machine web1, Machine web2, Machine web3) = (Protected("web1"), Protected("web2"), Protected("web3"));
        Write("web1/admin.json", """{"signers": {"app.admin": ["*"]}}""");
        Succeed(web1.Init("-allow-unsigned=app.*", HttpPort.Flag(web1.Address)));
        string token = web1.Start().Invite("-uses=3");

        Assert.Contains("without a signature: \"app.*\"", Succeed(web2.Join(token)), StringComparison.Ordinal);
        web2.Start().AwaitAlive(2);
        Fail(web2.Cli("event", "app.admin"), "it is not signed");
        Machine sidecar = Blank("sidecar");
        Succeed(sidecar.Join(token, "-no-signers"));
        sidecar.Start().AwaitAlive(3);
        Assert.All([web2, sidecar], machine => Assert.Empty(machine.Cli("event", "app.mail").Error));

        Succeed(web3.Join(token, "-no-signers", "-event-handler=user:app.mail=true"));
        web3.Start();
        web1.AwaitAlive(4);
        using HttpPort http = new(web1.Address);
        Eventually.True("the sender is warned", Machine.Patience, () =>
            http.Post("/v1/event/app.mail", "").Body.Contains("\"warning\":\"it may not run on web3", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("-allow-unsigned=one:queue", "expected one event name")]
    [InlineData("-allow-unsigned=a,b", "Repeat the flag")]
    [InlineData("-allow-unsigned=*.mail", "expected one event name")]
    [InlineData("-require-signed=app.mail", "Close that prefix")]
    [InlineData("-require-signed=mine", "in a file of yours")]
    public void A_slip_changes_nothing(string flag, string error)
    {
        Machine web1 = Protected("web1");
        Write("web1/mine.json", """{"signers": {"mine": ["unsigned"]}}""");
        Succeed(web1.Init("-allow-unsigned=app.*"));
        string before = File.ReadAllText(web1.Configuration);

        Fail(web1.Init(flag), error);

        Assert.Equal(before, File.ReadAllText(web1.Configuration));
    }

    [Theory]
    [InlineData(900, true)]
    [InlineData(3000, false)]
    public void A_new_server_inherits_many_open_names_or_both_setups_warn(int count, bool fits)
    {
        (Machine web1, Machine web2) = (Protected("web1"), Protected("web2"));
        string[] flags = [.. Enumerable.Range(0, count).Select(static one => $"-allow-unsigned=send-welcome-mail-{one}")];

        CliResult opening = web1.Init(flags);
        CliResult joining = web2.Join(web1.Start().Invite());

        Succeed(opening);
        Succeed(joining);
        Assert.Equal(!fits, opening.Error.Contains("accept work that this node refuses", StringComparison.Ordinal));
        Assert.All([opening, joining], one => Assert.Equal(!fits, one.Error.Contains("more than 32 KiB", StringComparison.Ordinal)));
        Assert.Equal(fits ? count : 0, File.ReadAllText(web2.Configuration).Split("send-welcome-mail-").Length - 1);
    }

    [Fact]
    public void The_setup_refuses_a_second_command_for_a_queue_but_not_a_replacement()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-handler=one:queue,retries:10=cat"));

        Fail(web1.Init("-add-worker=one:queue=./work"), "goes to only one of these handlers");
        Succeed(web1.Init("-remove-handler=one:queue", "-add-handler=one:queue=./work"));
    }

    [Fact]
    public void Closing_says_if_nothing_protects_the_name()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-allow-unsigned=queue"));

        Assert.Contains("\"queue\" still needs no signature", web1.Init("-allow-unsigned=").Error, StringComparison.Ordinal);
    }

    [Fact]
    public void The_setup_adds_and_removes_persistent_handlers()
    {
        Machine web1 = Blank("web1");
        Succeed(web1.Init("-event-worker=user:a=while read -r line; do echo ok; done", "-event-handler=user:b=true"));
        web1.Start().Run("event", "-wait", "a");

        Succeed(web1.Init("-add-worker=one:c,prefetch:8=cat", "-remove-worker=user:a"));

        string handlers = web1.Run("handlers");
        Assert.DoesNotContain("user:a", handlers, StringComparison.Ordinal);
        Assert.All(["user:b", "one:c"], filter => Assert.Contains(filter, handlers, StringComparison.Ordinal));
    }

    private static CliResult SendWithPython(Machine machine, string name) => CliResult.Of(
        "python3",
        new Dictionary<string, string>
        {
            ["SERF_RPC_ADDR"] = $"unix://{machine.Socket}",
            ["PYTHONPATH"] = Path.Combine(Binaries.RepositoryRoot(), "docs/examples"),
        },
        ["-Bc", $"import serf; serf.Serf().call('event', dict(Name='{name}', Payload=b'python', Coalesce=False))"]);

    private Machine Protected(string name)
    {
        Machine machine = Blank(name);
        Directory.CreateDirectory(machine.Folder);
        Write($"{name}/all.json", """{"signers": {"*": []}}""");
        return machine;
    }
}
