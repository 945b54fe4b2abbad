using System;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Agent.Signing;
using Serf.Cluster.Signing;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Wire.Crypto;
using Xunit;

namespace Serf.Tests.Agent.Signing;

/// <summary>In the files of these tests, # stands for a key.</summary>
public sealed class RunSignersTests : IDisposable
{
    private static readonly byte[] _key = [.. Enumerable.Repeat((byte)1, 32)];

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-run-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void The_list_protects_no_name_and_no_name_adds_to_it()
    {
        Write("a.json", "'run_signers': ['anna:#']");
        Signers signers = Load().Signers;
        Assert.Equal("anna", Assert.Single(signers.OfCommands).Name);
        Assert.True(signers.IsEmpty && !signers.CoversAll && signers.Of(ByteString.FromText("run")) is null);

        Write("a.json", "'signers': {'*': ['anna:#'], 'run': ['anna:#']}");
        Assert.Empty(Load().Signers.OfCommands);
    }

    [Fact]
    public void It_needs_an_event_store()
    {
        Write("a.json", "'run_signers': ['anna:#'], 'snapshot_path': 'snapshot'");

        SerfException error = Assert.Throws<SerfException>(() => Load(store: "off"));

        Assert.Matches("needs an event store.*a.json", error.Message);
        Assert.StartsWith("Set event_store", error.Hint, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'run_signers': ['anna:SECRET']", "the key of anna is not valid")]
    [InlineData("'run_signers': 'anna:SECRET'", "did you mean [\"PERSON:KEY\"]")]
    [InlineData("'run_signers': [null]", "expected \"NAME:KEY\"")]
    [InlineData("'run_signer': []", "did you mean \"run_signers\"")]
    [InlineData("'run-signers': []", "did you mean \"run_signers\"")]
    public void A_mistake_is_explained_without_the_key(string content, string expected)
    {
        Write("a.json", content);

        string message = Assert.Throws<SerfException>(() => Load()).Message;

        Assert.Contains(expected, message, StringComparison.Ordinal);
        Assert.DoesNotContain("SECRET", message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("'run_signers': ['anna:#']", "^Two files list the key of anna for commands", "can still sign commands .*b.json")]
    [InlineData("'run_signers': ['bob:#']", "^anna and bob have the same key for commands", "bob .* can still sign commands")]
    [InlineData("'signers': {'deploy': ['anna:#']}", "^$", "can still sign \"deploy\"")]
    public void A_key_in_a_second_place_is_reported(string other, string before, string after)
    {
        Write("a.json", "'run_signers': ['anna:#']");
        Write("b.json", other);
        AgentOptions previous = Load();
        Assert.Matches(before, string.Concat(SignerReview.Of(previous)));

        File.Delete(Path.Combine(_folder, "a.json"));

        Assert.Matches(after, Assert.Single(SignerReview.Of(Load(), previous)));
    }

    [Fact]
    public void A_gossip_key_is_refused()
    {
        Write("a.json", "'run_signers': ['anna:#']");
        Keyring keyring = new();
        keyring.Add(_key);

        Assert.Throws<SerfException>(() => GossipKeys.CheckSigners(Load(), keyring));
    }

    [Theory]
    [InlineData("755", "644", false)]
    [InlineData("755", "666", true)]
    [InlineData("700", "666", false)]
    [InlineData("777", "644", true)]
    [InlineData("1777", "644", false)]
    public void A_file_that_every_user_can_change_is_reported(string directory, string file, bool isReported)
    {
        Write("run_signers.json", "'run_signers': ['anna:#']");
        File.SetUnixFileMode(Path.Combine(_folder, "run_signers.json"), (UnixFileMode)Convert.ToInt32(file, 8));
        File.SetUnixFileMode(_folder, (UnixFileMode)Convert.ToInt32(directory, 8));

        // The directory for temporary files may be private.
        bool isReachable = SecretFile.IsReadableByAll(Path.Combine(_folder, "run_signers.json"));
        Assert.Matches(isReported && isReachable ? "can change the file" : "^$", string.Concat(Load().WarningLines));
    }

    [Fact]
    public void A_skipped_file_is_reported_and_an_empty_list_is_not()
    {
        Write("run_signers.json", "'run_signers': []");
        Write("anna.txt", "'run_signers': ['anna:#']");

        Assert.Contains("signers in \"anna.txt\" are not", Assert.Single(Load().WarningLines), StringComparison.Ordinal);
    }

    private void Write(string name, string content) => File.WriteAllText(
        Path.Combine(_folder, name),
        "{" + content.Replace('\'', '"').Replace("#", Convert.ToBase64String(_key), StringComparison.Ordinal) + "}");

    private AgentOptions Load(string store = "events")
    {
        AgentConfig flags = new();
        flags.Add(Settings.EventStore, store);
        return AgentOptions.Load(new AgentArguments(flags, [_folder]), AgentMachine.Local);
    }
}
