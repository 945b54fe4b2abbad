using System;
using System.IO;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>The HTTP port of a node from <c>serf init</c>, and its token (<c>docs/http.md#access</c>).</summary>
public sealed class HttpAccessTests : InviteTest
{
    private string Sign => $"-sign={PathOf("anna")}";

    [Fact]
    public void A_local_user_sends_follows_and_cancels_its_jobs_and_reads_nothing_else()
    {
        Machine web = Server();
        web.Run("run", Sign, "-n", "echo swordfish");
        using HttpPort user = new(web.Address);
        using HttpPort admin = web.SignIn();
        string command = IdIn(Array.Find(
            admin.Get("/v1/history").Body.Split('\n'), line => line.Contains("is_command", StringComparison.Ordinal))!);

        (int status, string done) = user.Post("/v1/event/mail?wait=60s", "for bob");
        string reminder = IdIn(user.Post("/v1/event/mail?delay=1h", "later").Body);

        Assert.Equal(200, status);
        Assert.Contains("for bob", user.Get($"/v1/events/{IdIn(done)}").Body, StringComparison.Ordinal);
        Assert.Contains("later", user.Get($"/v1/jobs/{reminder}").Body, StringComparison.Ordinal);
        Assert.Equal(200, user.Post($"/v1/jobs/{reminder}/cancel", "").Status);
        Assert.Contains("cancelled", user.Get($"/v1/jobs/{reminder}").Body, StringComparison.Ordinal);
        Assert.Contains("swordfish", admin.Get($"/v1/events/{command}").Body, StringComparison.Ordinal);
        Assert.All(
            [$"/v1/events/{command}", "/v1/history", "/v1/queues/mail/jobs", "/v1/keys"],
            path => Assert.Equal(401, user.Get(path).Status));
        Assert.Equal(403, user.Post("/v1/event/unlock", "").Status);
    }

    [Fact]
    public void The_token_is_private_lasts_through_restarts_and_goes_with_a_reset()
    {
        Machine web = Blank("web1");
        CliResult setup = web.Init(HttpPort.Flag(web.Address));
        string path = web.Keyring + ".http-token";
        string token = File.ReadAllText(path).Trim();

        Assert.Equal(UnixFileMode.UserRead | UnixFileMode.UserWrite, File.GetUnixFileMode(path));
        Assert.Equal($"http://{web.Address}:{HttpPort.Port}/#token={token}\n", web.Start().Run("dashboard"));
        Machine.Succeed(web.Init(HttpPort.Flag(web.Address)));
        Assert.Equal(token, TokenOf(web.Start()));
        string shown = setup.Output + setup.Error + web.Process.Output + web.Process.Error + web.Run("info")
            + web.Run("history") + File.ReadAllText(web.Configuration);
        Assert.DoesNotContain(token, shown, StringComparison.Ordinal);

        // As on a node that an earlier release has set up.
        File.Delete(path);
        Assert.NotEqual(token, TokenOf(web.Start()));
        Assert.Equal(TokenOf(web), File.ReadAllText(path).Trim());
        web.Reset();
        Assert.False(File.Exists(path));
    }

    [Fact]
    public void The_port_follows_the_mode_of_the_RPC_socket_through_a_reload()
    {
        Machine web = Server();
        File.SetUnixFileMode(Folder, File.GetUnixFileMode(Folder) | UnixFileMode.OtherExecute);
        File.SetUnixFileMode(web.Folder, File.GetUnixFileMode(web.Folder) | UnixFileMode.OtherExecute);

        foreach ((string mode, int status) in ((string, int)[])[("0666", 200), ("0660", 401)])
        {
            Write("web1/mode.json", $$"""{"rpc_mode": "{{mode}}"}""");
            web.Run("reload");
            using HttpPort user = new(web.Address);
            Assert.Equal(status, user.Get("/v1/queues").Status);
        }
    }

    [Fact]
    public void With_an_RPC_token_the_address_has_the_callers_own()
    {
        string address = NextAddress();
        string[] flags =
        [
            HttpPort.Flag(address), "-rpc-auth-file=" + Write("token", "a b"), "-rpc-read-auth-file=" + Write("reader", "look"),
        ];
        Agent agent = Keep(new Agent(Binaries.Ours, "a", address, flags)).Started();

        Assert.EndsWith("/#token=a%20b\n", agent.Run("dashboard", "-rpc-auth=a b"), StringComparison.Ordinal);
        Assert.EndsWith("/#token=look\n", agent.Run("dashboard", "-rpc-auth=look"), StringComparison.Ordinal);
        Machine.Fail(agent.Cli("dashboard"));
        Machine.Fail(Start("b").Cli("dashboard"), "no HTTP port");
    }

    [Fact]
    public void The_printed_address_signs_the_browser_in_and_does_not_keep_the_token()
    {
        Require.Browser();
        Machine web = Server();
        string address = web.Run("dashboard").Trim();
        string page = address.Split('#')[0];
        Browser browser = Keep(new Browser(PathOf("browser")));

        browser.Open(address);
        browser.AwaitText("#verdict", "The only member is alive");
        Assert.Equal(page, (string)browser.Evaluate("location.href")!);

        browser.Click("#sign-out");
        browser.AwaitText("#login", "serf dashboard");
        Assert.Equal("", browser.Text("#refused"));

        // Only the part after # differs, so the browser does not load the page by itself.
        browser.Open(address);
        browser.AwaitText("#verdict", "The only member is alive");
        Assert.Equal(page, (string)browser.Evaluate("location.href")!);
        Assert.Empty(browser.Surprises);
    }

    private static string TokenOf(Machine machine) =>
        (string)JsonNode.Parse(machine.Run("dashboard", "-format=json"))!["token"]!;

    private static string IdIn(string answer) => (string)JsonNode.Parse(answer.Split('\n')[0])!["id"]!;

    private Machine Server()
    {
        string key = Machine.Succeed(CliResult.Of(Binaries.Ours, "keygen", Sign)).Trim();
        Machine web = Blank("web1");
        Machine.Succeed(web.Init(
            HttpPort.Flag(web.Address), $"-signer=anna:{key}", "-allow-unsigned=mail", "-event-handler=one:mail=cat"));
        Write("web1/signers.json", $$$"""{"signers": {"*": ["anna:{{{key}}}"]}}""");
        return web.Start();
    }
}
