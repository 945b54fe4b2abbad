using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Compatibility;

/// <summary>
/// Gives a running cluster a key or a label by restarting one agent after the other. No member may be lost.
/// </summary>
public sealed class TransitionTests : BlackboxTest
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    private readonly Dictionary<string, Agent> _running = [];
    private readonly List<Agent> _all = [];
    private string _profile = "local";

    // An original with a key refuses packets without encryption. It is stopped while the others begin to encrypt.
    [Fact]
    public void A_running_cluster_is_encrypted_and_no_failure_is_seen_with_an_original_in_it()
    {
        Require.Peer();
        // With the profile "local" the original takes a leave for a failure if its two messages arrive together.
        _profile = "lan";
        string[] key = [$"-encrypt={Keys.First}"];
        foreach (string name in new[] { "a", "b" })
        {
            Begin(Binaries.Ours, name);
        }

        Begin(Binaries.Peer, "c");
        Round([.. key, "-encrypt-verify-incoming=false", "-encrypt-verify-outgoing=false"], "a", "b");
        End("c");
        Round([.. key, "-encrypt-verify-incoming=false"], "a", "b");
        Begin(Binaries.Peer, "c", key);
        Round(key, "a", "b");

        AssertWhole();
        IsRefused([], "remote state is encrypted and encryption is not configured");
    }

    [Fact]
    public void A_running_cluster_is_encrypted_and_made_clear_again_and_no_failure_is_seen()
    {
        string ring = Write("ring.json", $"[\"{Keys.First}\"]");
        string lenient = Write("lenient.json",
            "{\"encrypt_verify_incoming\":false,\"encrypt_verify_outgoing\":false,\"keyring_file\":\"" + ring + "\"}");
        string[] names = ["a", "b", "c"];
        foreach (string name in names)
        {
            Begin(Binaries.Ours, name);
        }

        Round([$"-config-file={lenient}"], names);
        Round([$"-config-file={lenient}", "-encrypt-verify-outgoing"], names);
        Round([$"-keyring-file={ring}"], names);
        AssertWhole();
        IsRefused([], "remote state is encrypted and encryption is not configured");

        Round([$"-config-file={lenient}", "-encrypt-verify-outgoing"], names);
        Round([$"-config-file={lenient}"], names);
        Round([], names);
        AssertWhole();
        IsRefused([$"-encrypt={Keys.First}"], "encryption is configured but remote state is not encrypted");
    }

    [Fact]
    public void Encryption_is_shown_as_partial_until_the_last_round_and_ends_with_a_rotation()
    {
        string[] names = ["a", "b"];
        foreach (string name in names)
        {
            Write(name + ".keys", $"[\"{Keys.First}\"]");
            Begin(Binaries.Ours, name);
        }

        Restart("a", "-encrypt-verify-incoming=false", "-encrypt-verify-outgoing=false");
        AssertPartial(_running["a"], outgoing: "false");
        Agent keyless = _running["b"];
        CliResult listed = keyless.Cli("keys", "-list", "-format=json");
        Assert.Contains("Key operations are refused", listed.Output, StringComparison.Ordinal);
        Assert.DoesNotContain(Keys.First, listed.Output, StringComparison.Ordinal);
        Restart("b", "-encrypt-verify-incoming=false", "-encrypt-verify-outgoing=false");

        // It has logged an error for its own empty keyring.
        _all.Remove(keyless);
        Array.ForEach(names, name => Restart(name, "-encrypt-verify-incoming=false"));
        AssertPartial(_running["b"], outgoing: "true");

        // A rotation that comes too early leaves no spare key behind.
        Restart("a");
        Assert.Contains("b (Key operations are refused", _running["a"].Cli("keys", "-rotate").Output, StringComparison.Ordinal);
        Assert.Equal($"[\"{Keys.First}\"]", File.ReadAllText(PathOf("a.keys")));

        Restart("b");
        _running["a"].Run("keys", "-rotate");
        Assert.Contains("\tencrypted = true\n", _running["b"].Run("info"), StringComparison.Ordinal);
        Assert.DoesNotContain("partial", _running["b"].Process.Output, StringComparison.Ordinal);
        Assert.Contains("\nserf_encrypted 1\n", Metrics(_running["b"]), StringComparison.Ordinal);
        AssertWhole();
        IsRefused([$"-encrypt={Keys.First}"], "no installed keys could decrypt the message");

        void Restart(string name, params string[] flags) => Round(
            [$"-keyring-file={PathOf(name)}.keys", HttpPort.Flag(_running[name].Address), .. flags], name);
    }

    private static void AssertPartial(Agent agent, string outgoing)
    {
        Assert.Contains(
            $"\tencrypt_verify_incoming = false\n\tencrypt_verify_outgoing = {outgoing}\n\tencrypted = partial\n",
            agent.Run("info"),
            StringComparison.Ordinal);
        Assert.Contains("  Encrypted: partial\n", agent.Process.Output, StringComparison.Ordinal);
        agent.Process.WaitForOutput("[WARN] agent: Encryption is partial: encrypt_verify_incoming is false");
        Assert.Contains("\nserf_encrypted 0\n", Metrics(agent), StringComparison.Ordinal);
    }

    private static string Metrics(Agent agent)
    {
        using HttpPort port = new(agent.Address);
        return port.Get("/metrics").Body;
    }

    [Theory]
    [InlineData("")]
    [InlineData($"-encrypt={Keys.First}")]
    public void A_running_cluster_gets_a_label_and_no_failure_is_seen(string encrypt)
    {
        string[] key = encrypt.Length == 0 ? [] : [encrypt];
        string label = Write("label.json", "{\"label\":\"blue\"}");
        string[] names = ["a", "b", "c"];
        foreach (string name in names)
        {
            Begin(Binaries.Ours, name, key);
        }

        Round([.. key, "-skip-inbound-label-check"], names);
        Round([.. key, "-skip-inbound-label-check", $"-config-file={label}"], names);
        Round([.. key, $"-config-file={label}"], names);

        AssertWhole();
        IsRefused(key, "EOF");
        IsRefused([.. key, "-label=green"], "EOF");
        Assert.StartsWith("agent:\n\tlabel = blue\n\tname = a\n", _running["a"].Run("info"), StringComparison.Ordinal);
        Eventually.True("one tells of the label", TimeSpan.FromSeconds(10), () => _all.Exists(
            agent => agent.Process.Output.Contains(
                "discarding stream with unacceptable label", StringComparison.Ordinal)));
    }

    private void Begin(string binary, string name, params string[] flags)
    {
        string[] join = [.. _running.Values.Select(agent => $"-join={agent.Gossip}")];
        string address = _all.FirstOrDefault(agent => agent.Name == name)?.Address ?? NextAddress();
        Agent agent = Keep(new Agent(
            binary,
            name,
            address,
            [$"-profile={_profile}", $"-event-handler=user={Recorder(name)}", .. join, .. flags]));
        _running[name] = agent.Started();
        _all.Add(agent);
        AwaitAlive();
    }

    private void End(string name)
    {
        _running[name].Run("leave");
        Assert.Equal(0, _running[name].Process.WaitForExit());
        _running.Remove(name);
        AwaitAlive();
    }

    private void Round(string[] flags, params string[] names)
    {
        foreach (string name in names)
        {
            string binary = _running[name].Binary;
            End(name);
            Begin(binary, name, flags);
        }
    }

    private void AwaitAlive()
    {
        string expected = string.Join(' ', _running.Keys.Order(StringComparer.Ordinal).Select(name => $"{name}=alive"));
        foreach (Agent agent in _running.Values)
        {
            Eventually.True(
                $"{agent.Name} sees {expected}",
                Patience,
                () => string.Join(' ', agent.Statuses(Binaries.Ours).Split(' ').Where(
                    status => status.EndsWith("=alive", StringComparison.Ordinal))) == expected,
                agent.Process.Describe);
        }
    }

    private void AssertWhole()
    {
        foreach (Agent agent in _running.Values)
        {
            agent.Run("event", "-coalesce=false", $"of-{agent.Name}");
        }

        foreach (string name in _running.Keys)
        {
            foreach (string sender in _running.Keys)
            {
                Eventually.True(
                    $"{name} hears of {sender}",
                    Patience,
                    () => Recorded(name).Any(line => line.StartsWith($"user|of-{sender}|", StringComparison.Ordinal)),
                    DescribeAll);
            }
        }

        // A refuted suspicion is no failure, and may come from a late answer.
        foreach (Agent agent in _all)
        {
            // The original takes a leave for a failure if its two messages arrive together, as on a busy machine.
            if (agent.Binary == Binaries.Ours)
            {
                Assert.DoesNotContain("EventMemberFailed", agent.Process.Output, StringComparison.Ordinal);
            }

            string[] errors =
                [.. agent.Errors.Where(line => !line.Contains("remote state is", StringComparison.Ordinal))];
            Assert.True(errors.Length == 0, $"{agent.Name}: {string.Join('\n', errors)}");
        }
    }

    private void IsRefused(string[] flags, string reason)
    {
        Agent stranger = Keep(new Agent(Binaries.Ours, "stranger", NextAddress(), flags)).Started();
        CliResult result = stranger.Cli("join", _running["a"].Gossip);

        Assert.Equal(1, result.ExitCode);
        Assert.Contains(reason, result.Error + result.Output, StringComparison.Ordinal);
        Assert.Equal("stranger=alive", stranger.Statuses());
    }
}
