using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>Another host calls the HTTP port through the proxy of <c>docs/http.md#behind-a-proxy</c>.</summary>
public sealed class ProxyPageTests : BlackboxTest
{
    [Fact]
    public void A_caller_behind_a_proxy_needs_the_token_whatever_it_claims()
    {
        Require.SplitNetwork();
        Require.Tool("nginx");
        Require.Tool("curl");
        using SplitNetwork network = new();
        string server = SplitNetwork.Address(1, 1);
        using SerfProcess agent = Start(network, Binaries.Ours, "agent", $"-bind={server}", "-http-addr=0.0.0.0:7374");
        using SerfProcess nginx = Start(network, "nginx", "-e", "stderr", "-c", WriteRecipe());
        agent.WaitForOutput("Serf agent running!");
        Eventually.True("nginx listens", Eventually.Patience, () => File.Exists(PathOf("nginx.pid")), nginx.Describe);
        string token = (string)JsonNode.Parse(network.Run(1, Binaries.Ours, "dashboard", "-format=json"))!["token"]!;

        foreach (string claim in (string[])["Host: serf.example.com", "Host: localhost", "X-Forwarded-For: 127.0.0.1"])
        {
            Assert.Equal("200", StatusOf(0, $"{server}:8080/healthz", "-H", claim));
            Assert.Equal("401", StatusOf(0, $"{server}:8080/v1/history", "-H", claim));
            Assert.Equal("401", StatusOf(0, $"{server}:8080/v1/event/mail", "-H", claim, "-d", "x"));
            Assert.Equal("200", StatusOf(0, $"{server}:8080/v1/event/mail", "-H", claim, "-d", "x", "--oauth2-bearer", token));
        }

        // A service mesh passes connections on from this address, without a header.
        Assert.Equal("401", StatusOf(1, $"{server}:7374/v1/members", "--interface", "127.0.0.6", "-H", "Host: localhost"));
        Assert.Equal("200", StatusOf(1, "127.0.0.1:7374/v1/members"));

        string StatusOf(int half, string url, params string[] flags) => network.Run(
            half, ["curl", "-s", "--noproxy", "*", "-o", "/dev/null", "-w", "%{http_code}", .. flags, "http://" + url]);
    }

    private static SerfProcess Start(SplitNetwork network, params string[] command)
    {
        string[] words = [.. network.Inside(1), .. command];
        return new SerfProcess(words[0], words[1..]);
    }

    private string WriteRecipe()
    {
        string page = File.ReadAllText(Path.Combine(Binaries.RepositoryRoot(), "docs", "http.md"));
        string recipe = page.Split("```nginx\n")[1].Split("```")[0];
        string temporary = string.Concat(((string[])["client_body", "proxy", "fastcgi", "uwsgi", "scgi"])
            .Select(kind => $"{kind}_temp_path {Folder}; "));
        return Write("nginx.conf", $$"""
            daemon off; master_process off; user root; pid {{PathOf("nginx.pid")}}; events { }
            http { access_log off; {{temporary}} server { listen 8080; {{recipe}} } }
            """);
    }
}
