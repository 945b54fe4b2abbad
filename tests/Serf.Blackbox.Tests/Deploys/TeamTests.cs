using System;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Deploys;

/// <summary><c>serf init -only-signers</c>, by itself and as a deploy.</summary>
public sealed class TeamTests : DeployCluster
{
    private string AnnasLine => $"anna:{AnnasKey}";

    private string Command => $"{Binaries.Ours} init -dir={Folder}/$SERF_SELF_NAME -only-signers=team";

    [Fact]
    public void A_removed_person_is_refused_at_once_and_by_a_server_that_was_down()
    {
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1");
        Machine web2 = Server("web2");
        AssertEnds(0, "(?s)web2 \\| Added bob:.*Kept team v1", DeployTeam("anna", web1, "v1", AnnasLine, bob));
        AssertEnds(0, "Kept team v1", ResultOf(BeginAs("bob", web2, "deploy", "team", "v1")));
        ShutDown(web2, web1);

        CliResult removal = DeployTeam("anna", web1, "v2", AnnasLine);

        AssertEnds(0, "(?s)web1 \\| Removed bob:.*Kept team v2", removal);
        Assert.DoesNotContain("has signed", removal.Output + removal.Error, StringComparison.Ordinal);
        AssertEnds(1, "not in run_signers", ResultOf(BeginAs("bob", web1, "run", "-node=web1", "true")));
        AwaitMatch(web1, 0, "team v2 v1 1 of 2; web2: down", "kept");
        Boot(web2);
        AwaitRow(web2, 0, "team v2 v1 2 of 2");
        AssertEnds(1, "not in run_signers", ResultOf(BeginAs("bob", web2, "run", "-node=web2", "true")));
        Assert.Equal("anna", PeopleOf(Server("web3")));
    }

    [Fact]
    public void A_list_without_the_key_that_has_signed_it_changes_nothing()
    {
        string next = $"anna:{NewKey("next")}";
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1", $"-signer={next}");
        const string Refusal = "lacks the key with which anna has signed";

        AssertEnds(1, Refusal, Anna(web1, "run", $"-file={Write("team", bob)}", Command));
        AssertEnds(1, Refusal, DeployTeam("anna", web1, "v1", next, bob));
        Assert.Equal("anna", PeopleOf(web1));

        AssertEnds(0, "Kept team v1", DeployTeam("next", web1, "v1", next, bob));
        AssertEnds(1, "not in run_signers", Anna(web1, "run", "true"));
        Assert.Equal("anna bob", PeopleOf(web1));
    }

    [Fact]
    public void It_warns_of_the_deploys_that_a_removed_key_has_signed()
    {
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1", Web, $"-signer={bob}");
        Ship(web1, "v1");
        const string Warning = "Warning: anna has signed app v1, .* ";

        AssertEnds(0, Warning + "'serf deploy app v1'", Replace(web1, bob, "-dry-run"));
        Assert.Equal("anna bob", PeopleOf(web1));
        Assert.Empty(Replace(web1, AnnasLine, "-dry-run").Error);
        AssertEnds(0, Warning + "Repeat its whole command", DeployTeam("bob", web1, "v1", bob));
        Assert.Equal("bob", PeopleOf(web1));
        AssertEnds(0, "bob has signed team v1", web1.Init("-remove-signer=bob"));
    }

    [Fact]
    public void A_bad_list_changes_nothing()
    {
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1");

        Machine.Fail(web1.Cli("init", $"-dir={web1.Folder}", "-only-signers=taem"), "taem: no such file");
        Machine.Fail(Replace(web1, ""), "has no key");
        Machine.Fail(Replace(web1, "# nobody\n\n"), "has no key");
        Machine.Fail(Replace(web1, $"{bob}\ncleo:{AnnasKey[..20]}"), "key 2", "not valid");
        Machine.Fail(Replace(web1, AnnasKey), "whose it is");
        string ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINdamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea";
        Machine.Fail(Replace(web1, $"{ssh} ci{ssh} cleo"), "key 1", "a second key");
        Machine.Fail(Replace(web1, File.ReadAllText(PathOf("bob"))), "private key");
        Machine.Fail(Replace(web1, $"bob:{web1.Keys[0]}"), "gossip key");
        Machine.Fail(Replace(web1, bob, Web), "only with -dir");
        Machine.Fail(web1.Cli("init", $"-dir={web1.Folder}", "-only-signers="), "expected a file");
        Machine.Fail(web1.Init("-dry-run"), "needs -only-signers");
        Machine.Fail(web1.Cli("init", $"-dir={PathOf("none")}", $"-only-signers={PathOf("team")}"), "no node");
        Assert.False(Directory.Exists(PathOf("none")));
        Write("web1/people.json", $$"""{"run_signers": ["cleo:{{NewKey("cleo")}}"]}""");
        Machine.Fail(Replace(web1, bob), "cleo is in a file of yours", "people.json");
        File.Delete(PathOf("web1/people.json"));
        web1.Run("reload");
        Assert.Equal("anna", PeopleOf(web1));

        Machine.Succeed(Replace(web1, $"\uFEFF# The team\r\n{bob}\r\n\r\nann:{AnnasKey}\r\n{bob}\r\n"));
        Assert.Equal("ann bob", PeopleOf(web1));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void A_new_server_keeps_a_removed_person_out_until_a_new_deploy(bool isDamaged)
    {
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1");
        AssertEnds(0, "Kept team v1", DeployTeam("anna", web1, "v1", AnnasLine, bob));
        if (isDamaged)
        {
            Write("web1/keyring.removed-signers", "garbage");
        }

        Machine.Succeed(web1.Init("-remove-signer=bob"));
        Machine web2 = Server("web2");

        AwaitMatch(web1, 0, "2 of 2", "kept");
        Assert.Equal("anna", PeopleOf(web2));
        AssertEnds(0, "web2 .*bob was removed, and this deploy lets it in", DeployTeam("anna", web1, "v2", AnnasLine, bob));
        Assert.Equal("anna bob", PeopleOf(web2));
    }

    [Fact]
    public void A_rollback_does_all_but_let_a_removed_person_in_and_a_later_deploy_reaches_a_server_that_was_down()
    {
        string bob = $"bob:{NewKey("bob")}";
        Machine web1 = Server("web1");
        Machine web2 = Server("web2");

        // Without the variables, as under sudo.
        string file = $"-file={Write("team", $"{AnnasLine}\n{bob}")}";
        AssertEnds(0, "Kept team v1", Anna(web1, "deploy", file, "team", "v1", "--", $"env -i {Command}; exit"));
        AssertEnds(0, "Kept team v2", DeployTeam("anna", web1, "v2", AnnasLine, $"cleo:{NewKey("cleo")}"));

        AssertEnds(0, "bob was removed, and stays out", Anna(web1, "rollback", "team"));
        Assert.Equal("anna", PeopleOf(web2));

        ShutDown(web2, web1);
        AssertEnds(0, "Kept team v3", DeployTeam("anna", web1, "v3", AnnasLine, bob));
        Boot(web2);
        AwaitRow(web2, 0, "team v3 v1 2 of 2");
        Assert.Equal("anna bob", PeopleOf(web2));
    }

    [Fact]
    public void No_key_is_lost_to_a_missing_line_break()
    {
        const string Ssh = "ssh-ed25519 AAAAC3NzaC1lZDI1NTE5AAAAINdamAGCsQq31Uv+08lkBzoO4XLz2qYjJa8CGmj3B1Ea ci";
        Machine web1 = Server("web1");

        Machine.Fail(Replace(web1, $"{AnnasLine}\n# The team{Ssh}"), "key 2", "part of a comment");
        Machine.Fail(Replace(web1, $"{Ssh}\n# The team{AnnasLine}"), "part of a comment");
        Machine.Fail(Replace(web1, Ssh + AnnasLine), "a second key");
        Machine.Fail(Replace(web1, $"{Ssh}ssh-rsa AAAAB3NzaC1yc2E{new string('A', 357)} bob"), "a second key");
        AssertEnds(0, "Warning: .*part of a comment", Replace(web1, $"{AnnasLine}\n# {Ssh}"));
        Assert.Equal("anna", PeopleOf(web1));
    }

    private static string PeopleOf(Machine server) => string.Join(
        ' ', JsonNode.Parse(server.Run("info", "-format=json"))!["run_signers"]!.AsObject().Select(person => person.Key));

    private CliResult Replace(Machine server, string list, params string[] flags) =>
        server.Cli(["init", $"-dir={server.Folder}", $"-only-signers={Write("team", list)}", .. flags]);

    private CliResult DeployTeam(string person, Machine server, string version, params string[] lines) => ResultOf(
        BeginAs(person, server, "deploy", $"-file={Write("team", string.Join('\n', lines))}", "team", version, "--", Command));
}
