using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Primitives.Diagnostics;
using Xunit;

namespace Serf.Tests.Agent.Signing;

/// <summary>In the entries of these tests, A and B stand for the keys of anna and bob.</summary>
public sealed class SignerReviewTests : IDisposable, ILog
{
    private static readonly string _anna = "anna:" + Convert.ToBase64String([.. Enumerable.Repeat((byte)1, 32)]);
    private static readonly string _bob = "bob:" + Convert.ToBase64String([.. Enumerable.Repeat((byte)2, 32)]);

    private readonly string _folder = Directory.CreateTempSubdirectory("serf-signers").FullName;
    private readonly List<string> _log = [];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData("'deploy': [A]", "", "\"deploy\" was removed from signers: its handlers now run without a signature")]
    [InlineData("'db-*': [A]", "'db-': [B]", "\"db-*\" was removed from signers: its handlers now run without")]
    [InlineData("'*': []", "'a*': [B]", "\"*\" was removed from signers: its handlers now run without")]
    [InlineData("'db-*': [A]", "'d*': [B]", "\"db-*\" was removed from signers: a wider entry")]
    [InlineData("'deploy': [A, B], '*': [A]", "'deploy': [B], '*': [A]", "anna was removed in one place, but can still sign \"*\"")]
    [InlineData("", "'user:deploy': [A]", "\"user:deploy\" do not apply to events named \"deploy\" ('signers' on line 1")]
    [InlineData("", "'deploy ': [A]", "\"deploy \" do not apply to events named \"deploy\"")]
    [InlineData("'deploy': [A, B]", "'deploy': [B]", null)]
    [InlineData("'deploy': [A, A]", "'deploy': [A], 'db:backup': []", null)]
    public void A_reload_warns_if_less_is_protected_than_it_seems(string before, string after, string? expected)
    {
        Write("a.json", before);
        AgentOptions previous = Load();
        Write("a.json", after);

        List<string> warnings = SignerReview.Of(Load(), previous);

        Assert.Equal(expected is null ? 0 : 1, warnings.Count);
        Assert.All(warnings, warning => Assert.Contains(expected!, warning, StringComparison.Ordinal));
    }

    [Fact]
    public void A_key_in_a_second_file_is_reported_before_and_after_its_removal_from_the_first()
    {
        Write("a.json", "'deploy': [A, B]");
        Write("b.json", "'deploy': [A]");
        AgentOptions previous = Load();
        Assert.Matches("^Two files list the key of anna .*/a.json.*/b.json", Assert.Single(SignerReview.Of(previous)));
        Assert.Equal([_anna, _bob], Assert.Single(new Protection(previous).Names).Value);

        Write("a.json", "'deploy': [B]");

        Assert.Matches("anna .* can still sign \"deploy\" .*/b.json", Assert.Single(SignerReview.Of(Load(), previous)));
    }

    [Theory]
    [InlineData("signers.json.dpkg-old", true)]
    [InlineData("signers.JSON", true)]
    [InlineData("people", true)]
    [InlineData("serf.json~", false)]
    [InlineData(".serf.json.swp", false)]
    public void Skipped_signers_are_reported_unless_they_are_a_backup(string name, bool isReported)
    {
        Write("serf.json", "");
        Write(name, "'deploy': [A]");

        Assert.Equal(
            isReported ? 1 : 0,
            Load().WarningLines.Count(warning => warning.Contains($"signers in \"{name}\" are not", StringComparison.Ordinal)));
    }

    [Theory]
    [InlineData("{}")]
    [InlineData("null")]
    public void An_emptied_signers_file_is_reported(string content)
    {
        File.WriteAllText(Path.Combine(_folder, "signers.json"), content);

        Assert.Contains("sets no signers", Assert.Single(Load().WarningLines), StringComparison.Ordinal);
    }

    [Fact]
    public void The_file_of_protected_names_keeps_the_format_of_version_1()
    {
        const string Sample = "serf-protected 1\n[\"db-*\",\"deploy\"]\n";
        Write("a.json", "'deploy': [A], 'db-*': []");

        NamesFile().Save(Load());

        Assert.Equal(Sample, File.ReadAllText(Path.Combine(_folder, "protected")));
        Assert.Equal(Sample, File.ReadAllText(Path.Combine(_folder, "snapshot.protected")));
        Assert.Equal(["db-*", "deploy"], NamesFile().Load());
        Assert.Empty(_log);
    }

    [Theory]
    [InlineData("serf-protected 2\n[\"deploy\"]\n")]
    [InlineData("serf-protected 1\n[\"dep")]
    public void An_unreadable_file_of_protected_names_is_reported_and_its_copy_is_used(string content)
    {
        File.WriteAllText(Path.Combine(_folder, "protected"), content);
        File.WriteAllText(Path.Combine(_folder, "snapshot.protected"), "serf-protected 1\n[\"wipe\"]\n");

        Assert.Equal(["wipe"], NamesFile().Load());
        Assert.Contains("whether names have lost protection", Assert.Single(_log), StringComparison.Ordinal);
    }

    void ILog.Write(LogLevel level, string text) => _log.Add(text);

    private ProtectedNamesFile NamesFile()
    {
        AgentConfig config = new();
        config.Add(Settings.EventStore, _folder);
        config.Add(Settings.SnapshotPath, Path.Combine(_folder, "snapshot"));
        return new(config, this);
    }

    private void Write(string name, string entries) => File.WriteAllText(
        Path.Combine(_folder, name),
        "{\"signers\": {"
        + string.Concat(entries.Select(letter =>
            letter switch { 'A' => $"\"{_anna}\"", 'B' => $"\"{_bob}\"", '\'' => "\"", _ => $"{letter}" }))
        + "}}");

    private AgentOptions Load() => AgentOptions.Load(new AgentArguments(new AgentConfig(), [_folder]), AgentMachine.Local);
}
