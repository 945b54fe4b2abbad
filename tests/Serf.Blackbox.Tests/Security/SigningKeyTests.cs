using System;
using System.Collections.Generic;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Security;

/// <summary>Signing keys with the static libsodium, pipes, a terminal and OpenSSH's agent.</summary>
public sealed class SigningKeyTests : BlackboxTest
{
    [Fact]
    public void An_encrypted_file_of_version_1_opens_from_pipes_and_descriptors()
    {
        Write(
            "key",
            "serf-signing-key 1 argon2id 3 65536 ijEmbOmwU1riJLO0MQP4xnfYmJxYFnjVcbKKC7NS5Q3J3vYEpmXF2o2kUfnlrval"
            + "Ty56k5tyPZ7GDVWN4bOEckCFF5gaKvCOlVMJlh7eeUpUfvbiYrVjaQ==\n");
        const string Key = "imEqatAM4dw08dqN+ClM2Ocu+H7QZYXQbsYFHgizais=\n";

        CliResult result = Shell("""
            export SERF_SIGN_PASSPHRASE="$(printf 'correct horse \303\274')"
            chmod 600 key
            cat key | "$SERF" keygen -public=/dev/stdin
            cat key | "$SERF" keygen -public=/dev/fd/3 3<&0
            "$SERF" keygen -public=fd:3 3<key
            """);

        Assert.Equal(new CliResult(Key + Key + Key, "", 0), result);
    }

    [Fact]
    public void The_version_of_libsodium_is_shown() =>
        Assert.Matches(@"\n  libsodium \d+\.\d+\.\d+\n", CliResult.Of(Binaries.Ours, "version", "-v").Output);

    [Fact]
    public void The_terminal_is_asked_twice_without_echo_and_gets_its_echo_back()
    {
        Require.Tool("script");
        string shown = Type(@"sesame\n", @"sesame\n");

        Assert.DoesNotContain("sesame", shown, StringComparison.Ordinal);
        string key = Shell("SERF_SIGN_PASSPHRASE=sesame \"$SERF\" keygen -public=key").Output.TrimEnd();
        Assert.Equal(44, key.Length);
        Assert.Contains(key, shown, StringComparison.Ordinal);

        File.Delete(PathOf("key"));
        Assert.Contains("the passphrases do not match", Type(@"sesame\n", @"sesam\n"), StringComparison.Ordinal);
        Assert.Contains("no passphrase given", Type(@"sesame\n", @"ses\003"), StringComparison.Ordinal);
        Assert.False(File.Exists(PathOf("key")));
    }

    [Fact]
    public void A_key_of_the_ssh_agent_is_selected_by_its_public_file()
    {
        Require.Tool("ssh-agent");
        Write("session", """
            ssh-keygen -q -N '' -t ecdsa -f other && ssh-add -q other
            for name in anna bob; do ssh-keygen -q -N '' -t ed25519 -C $name -f $name; done
            "$SERF" keygen -public=ssh-agent
            ssh-add -q anna
            "$SERF" keygen -public=ssh-agent
            "$SERF" keygen -public=bob.pub
            ssh-add -q bob
            "$SERF" keygen -public=bob.pub
            "$SERF" keygen -public=ssh-agent
            "$SERF" keygen -public=bob
            """);

        // This agent is the test's own, and ends with the command.
        string output = Shell("ssh-agent -a \"$PWD/socket\" sh session >output 2>&1; cat output").Output;

        Assert.Equal(
            $"""
            Error reading signing key 'ssh-agent': the ssh agent has no Ed25519 key; load one with ssh-add
            {KeyOf("anna")}
            Error reading signing key 'bob.pub': the ssh agent does not have this key; load it with ssh-add
            {KeyOf("bob")}
            Error reading signing key 'ssh-agent': the ssh agent has several Ed25519 keys; pass the .pub file of one:
              {KeyOf("anna")} anna
              {KeyOf("bob")} bob
            Error reading signing key 'bob': this is an OpenSSH private key; load it with ssh-add, and pass its .pub file

            """,
            output);
    }

    private string KeyOf(string name) =>
        Convert.ToBase64String(Convert.FromBase64String(File.ReadAllText(PathOf(name + ".pub")).Split(' ')[1])[^32..]);

    /// <returns>The text on the terminal.</returns>
    private string Type(string first, string second)
    {
        string shown = Shell($$"""
            : >screen
            after() { for try in $(seq 200); do grep -q "$1" screen && break; sleep 0.1; done; }
            { after New; printf '{{first}}'; after Repeat; printf '{{second}}'; after speed; } |
                SHELL=/bin/sh script -qc '"$SERF" keygen -sign key -passphrase; stty -a' /dev/null >screen
            cat screen
            """).Output;
        Assert.Matches(@"(?s)\sisig\s.*\secho\s", shown);
        return shown;
    }

    private CliResult Shell(string script) => CliResult.Of(
        "/bin/sh",
        new Dictionary<string, string> { ["SERF"] = Binaries.Ours, ["SERF_SIGN_PASSPHRASE"] = "", ["SSH_AUTH_SOCK"] = "" },
        ["-c", $"cd '{PathOf("")}' || exit\n{script}"]);
}
