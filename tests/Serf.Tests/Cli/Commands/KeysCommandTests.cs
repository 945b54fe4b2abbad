using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Cli.Commands;

/// <summary>The commands <c>keys</c> and <c>keygen</c>.</summary>
public sealed class KeysCommandTests : IDisposable
{
    private readonly CliServer _server = new();

    public void Dispose() => _server.Dispose();

    [Theory]
    [InlineData("43-keys", "2IJ56kYSWCRI1E9EFvVKnfsY41NRi5AguDGBO3OwwN4=")]
    [InlineData("44-keys")]
    [InlineData("45-keys")]
    [InlineData("46-keys", "2IJ56kYSWCRI1E9EFvVKnfsY41NRi5AguDGBO3OwwN4= zIAArkCXFv1oxSAFqUtqAw==")]
    [InlineData("47-keys", "", "removing the primary key is not allowed", "3/3 nodes reported failure")]
    [InlineData("48-keys")]
    [InlineData("49-keys", "", "requested key is not in the keyring", "3/3 nodes reported failure")]
    [InlineData("50-keys")]
    [InlineData("51-keys")]
    public void A_recorded_call_prints_the_same(
        string name, string keys = "", string? message = null, string? refusal = null)
    {
        RecordedCall call = RecordedCall.Load(name);
        if (call.CheckUsage(_server))
        {
            return;
        }

        _server.KeyReport.NodeCount = 3;
        _server.Refusal = refusal;
        foreach (string key in keys.Split(' ', StringSplitOptions.RemoveEmptyEntries))
        {
            _server.KeyReport.Count(key, 3);
        }

        foreach (string node in message is null ? [] : new[] { "m3", "m1", "m2" })
        {
            _server.KeyReport.Messages[ByteString.FromText(node)] = ByteString.FromText(message!);
        }

        (int status, string output) = CliRun.Of(_server, call.Arguments).Result;

        Assert.Equal(Sorted(call.Output), Sorted(output));
        Assert.Equal(call.Status, status);
    }

    [Fact]
    public void A_failure_without_messages_of_nodes_has_an_empty_line_of_its_own()
    {
        _server.Refusal = "illegal base64 data at input byte 3";
        Assert.Equal(
            (1, "==> Installing key on all members...\n\n"
                + "Error installing key: illegal base64 data at input byte 3\n"),
            Run("-install", "x"));
    }

    [Fact]
    public void Messages_of_nodes_stand_in_columns_before_the_failure()
    {
        _server.Refusal = "2/2 nodes reported failure";
        _server.KeyReport.Messages[ByteString.FromText("long-name")] = ByteString.FromText("a");
        _server.KeyReport.Messages[ByteString.FromText("b")] = ByteString.FromText("c");
        Assert.Equal(
            (1, "==> Asking all members for installed keys...\n"
                + "failed:  b          c\nfailed:  long-name  a\n\n"
                + "Failed to gather member keys: 2/2 nodes reported failure\n"),
            Run("-list"));
    }

    [Fact]
    public void A_token_is_asked_for_before_anything_else()
    {
        _server.AuthKey = ByteString.FromText("secret");
        Assert.Equal(
            (1, "==> Removing key on all members...\n\nError removing key: Authentication required\n"),
            Run("-remove=a"));
    }

    [Fact]
    public void A_new_key_has_32_bytes_and_is_another_each_time()
    {
        HashSet<string> keys = [];
        for (int count = 0; count < 20; count++)
        {
            (int status, string output) = CliRun.Of(null, "keygen").Result;
            Assert.Equal((0, 45, '\n'), (status, output.Length, output[^1]));
            Assert.Equal(32, Convert.FromBase64String(output.TrimEnd('\n')).Length);
            keys.Add(output);
        }

        Assert.Equal(20, keys.Count);
    }

    private (int Status, string Output) Run(params string[] arguments) =>
        CliRun.Of(_server, ["keys", .. arguments]).Result;

    // The original lists keys and nodes in random order.
    private static string Sorted(string text) => string.Join('\n', text.Split('\n').Order(StringComparer.Ordinal));
}
