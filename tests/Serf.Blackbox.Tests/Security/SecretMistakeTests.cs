using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>Secrets in place of paths, and files of secrets with wrong permissions or content.</summary>
public sealed class SecretMistakeTests : BlackboxTest
{
    private const string Hidden = "(not shown: it may be a secret)";

    // A key of each size. Base64 may begin with a slash, and 24 bytes have no padding.
    private static readonly string[] _keys =
        [Keys.First, Keys.Second, "/Zx3k/9QmT0aB7cD1eF2gH4iJ5kL6mN8", "/Zx3k/9QmT0aB7cD1eF2gA=="];

    private static readonly string[] _files =
    [
        $"serf-signing-key 1 plain {Keys.First}", $"[\"{Keys.First}\"]", "{\"rpc_auth\": \"tiger\"}",
        "-----BEGIN OPENSSH PRIVATE KEY-----\nb3BlbnNzaC1r\n-----END OPENSSH PRIVATE KEY-----",
    ];

    private static readonly string[] _words = ["tiger", "correct horse", "tiger/lily", "fd:tiger", "s3cr3t.Tiger"];

    [Theory]
    [InlineData("agent -check -bind=127.0.0.1 -encrypt-file=")]
    [InlineData("agent -check -bind=127.0.0.1 -keyring-file=")]
    [InlineData("agent -check -bind=127.0.0.1 -rpc-auth-file=")]
    [InlineData("agent -check -bind=127.0.0.1 -rpc-read-auth-file=")]
    [InlineData("members -rpc-addr=unix:///no/such -rpc-auth-file=")]
    [InlineData("keys -rpc-addr=unix:///no/such -install=@")]
    [InlineData("decode -key=@")]
    [InlineData("keygen -public=")]
    [InlineData("keygen -sign=/no/such/key -passphrase=")]
    [InlineData("keygen -sign=/no/such/key -passphrase ")]
    public void No_secret_is_shown_in_place_of_the_path_of_a_secret(string command) =>
        Assert.All([.. _keys, .. _files[..^1], .. _words], secret => AssertHidden(command, secret));

    [Theory]
    [InlineData("join", "127.0.0.1:1", "-rpc-auth=tiger")]
    [InlineData("event", "deploy", "-sign=tiger")]
    public void A_secret_flag_after_the_arguments_is_not_sent(string command, string argument, string flag)
    {
        Agent agent = Start("n1");

        CliResult result = agent.Cli(command, argument, flag);

        Assert.Equal(1, result.ExitCode);
        Assert.DoesNotContain("tiger", result.Output + result.Error + agent.Run("history"), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("agent -check -config-file=")]
    [InlineData("agent -check -config-dir=")]
    [InlineData("agent -check -bind=127.0.0.1 -tags-file=")]
    [InlineData("agent -check -bind=127.0.0.1 -snapshot=")]
    [InlineData("agent -check -bind=127.0.0.1 -event-store=")]
    [InlineData("agent -bind=127.0.0.1 -profile=none -snapshot=")]
    [InlineData("agent -check -bind=127.0.0.1 -encrypt= ")]
    [InlineData("keys -rpc-addr=unix:///no/such -list ")]
    [InlineData("keys -rotate=")]
    [InlineData("agent -check -bind=127.0.0.1 -rpc-addr=")]
    [InlineData("agent -check -bind=127.0.0.1 -http-addr=unix://")]
    [InlineData("keygen -sign=/no/such/key ")]
    public void No_key_is_shown_in_place_of_another_argument(string command) =>
        Assert.All([.. _keys, .. _files], secret => AssertHidden(command, secret));

    [Theory]
    [InlineData("agent -check -config-file=")]
    [InlineData("agent -check -config-dir=")]
    [InlineData("members -rpc-addr=")]
    [InlineData("members -rpc-addr=unix://")]
    public void No_token_is_shown_in_place_of_something_that_must_exist(string command) =>
        Assert.All([.. _keys, "7c9e6679-7425-40de-944b-e07fc1f90ae7"], secret => AssertHidden(command, secret));

    [Fact]
    public void No_token_of_the_agent_is_shown_in_place_of_a_path()
    {
        const string Token = "0123456789abcdef0123456789abcdef";

        AssertHidden($"agent -check -bind=127.0.0.1 -rpc-auth-file={Write("token", Token)} -tags-file=", Token);
    }

    [Theory]
    [InlineData("0123456789abcdef0123456789abcdef")]
    [InlineData("/no/0123456789abcdef0123456789abcdef0123456789abcdef/events")]
    [InlineData("/NoSuchVolume/SerfCluster/EventStore1")]
    [InlineData("/tmp/SerfCluster/EventStoreOfN12")]
    [InlineData("./Zx3k9QmT0aB7cD1eF2gHiA==")]
    public void A_new_path_that_resembles_a_key_is_not_taken_for_one(string path)
    {
        CliResult check = Run("agent -check -bind=127.0.0.1 -event-store=", path);

        // A check also refuses a directory whose parent is missing.
        Assert.Contains(
            check.ExitCode == 0 ? $"\"event_store\": \"{path}\"" : $"create {path}: no such file",
            check.Output,
            StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("event")]
    [InlineData("query")]
    public void No_private_key_is_shown_in_place_of_its_file(string command) => Assert.All(_files, secret => Assert.Equal(
        new CliResult(
            $"Error reading signing key '{Hidden}': no such file or directory\n",
            $"Error reading signing key '{Hidden}': no such file or directory\n", 1),
        CliResult.Of(Binaries.Ours, command, "-rpc-addr=unix:///no/such", "-sign=" + secret, "deploy")));

    [Theory]
    [InlineData("/no/such/directory/with/a/long/name")]
    [InlineData("/etc/NoSuchDirectory/WithALongName")]
    [InlineData("./token")]
    [InlineData("anna.key")]
    public void A_mistyped_path_is_shown(string path) => Assert.Equal(
        $"Error reading signing key '{path}': no such file or directory\n",
        CliResult.Of(Binaries.Ours, "keygen", "-public=" + path).Error);

    [Theory]
    [InlineData("agent -check -bind=127.0.0.1 -keyring-file=", $"[\"{Keys.First}\"]")]
    [InlineData("agent -check -bind=127.0.0.1 -config-file=", $"{{\"encrypt_key\": \"{Keys.First}\"}}")]
    [InlineData("agent -check -bind=127.0.0.1 -config-file=", "{\"rpc_auth\": \"tiger\"}")]
    [InlineData("members -rpc-addr=unix:///no/such -rpc-auth-file=", "tiger")]
    [InlineData("keys -rpc-addr=unix:///no/such -install=@", Keys.First)]
    public void A_file_is_warned_of_only_while_every_user_can_read_it(string command, string content)
    {
        const UnixFileMode Owner = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute;
        string path = Write("secret", content);

        Assert.Equal([true, false, false], [Warns(true, true), Warns(true, false), Warns(false, true)]);

        bool Warns(bool isFileOpen, bool isFolderOpen)
        {
            File.SetUnixFileMode(path, Owner | (isFileOpen ? UnixFileMode.OtherRead : UnixFileMode.GroupRead));
            File.SetUnixFileMode(Folder, Owner | (isFolderOpen ? UnixFileMode.OtherExecute : UnixFileMode.None));
            return Run(command, path).Error.Contains("user on this machine can read", StringComparison.Ordinal);
        }
    }

    [Theory]
    [InlineData("# for Prometheus\ntiger\n", true)]
    [InlineData("tiger\nlily\n", true)]
    [InlineData("tiger # for Prometheus\n", true)]
    [InlineData("\nti#ger\n\n", false)]
    public void A_token_file_with_more_than_a_token_works_with_a_warning(string content, bool isWarned)
    {
        string path = Write("token", content);
        string warning = $"Warning: '{path}' has a comment or a second line, which counts as part of the RPC token\n";

        Agent agent = Start("a", "-rpc-auth-file=" + path);
        CliResult members = agent.Cli("members", "-rpc-auth-file=" + path);

        Assert.Equal((0, isWarned ? warning : ""), (members.ExitCode, members.Error));
        Assert.Equal(isWarned, agent.Process.Output.Contains(warning, StringComparison.Ordinal));
    }

    [Fact]
    public void A_check_warns_of_partial_encryption()
    {
        const string Command = $"agent -check -bind=127.0.0.1 -encrypt={Keys.First} -encrypt-verify-";

        Assert.Contains("partial: encrypt_verify_incoming", Run(Command, "incoming=false").Error, StringComparison.Ordinal);
        Assert.Contains("partial: encrypt_verify_outgoing", Run(Command, "outgoing=false").Error, StringComparison.Ordinal);
        Assert.Equal("", Run(Command, "incoming=true").Error);
    }

    // The last word of the command and the value form one argument.
    private static CliResult Run(string command, string value)
    {
        List<string> words = [.. command.Split(' ')];
        words[^1] += value;
        return CliResult.Of(Binaries.Ours, [.. words]);
    }

    private static void AssertHidden(string command, string secret)
    {
        CliResult result = Run(command, secret);
        Assert.Contains(Hidden, result.Output + result.Error, StringComparison.Ordinal);
        Assert.All(
            [secret, Keys.First, "tiger", "b3BlbnNzaC1r"],
            part => Assert.DoesNotContain(part, result.Output + result.Error, StringComparison.Ordinal));
    }
}
