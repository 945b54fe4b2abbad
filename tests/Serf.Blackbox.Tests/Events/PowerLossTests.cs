using System;
using System.IO;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>When a command returns, the file that it has saved and the name of the file are on the disk.</summary>
public sealed class PowerLossTests : BlackboxTest
{
    [Fact]
    public void A_replaced_file_is_synced_and_then_the_folder_that_names_it()
    {
        Require.Tool("strace");
        string keys = Write("keys", $"[\"{Keys.First}\"]");
        string trace = PathOf("trace");
        Agent agent = Keep(new Agent(
            Binaries.Ours,
            "n1",
            NextAddress(),
            [$"-keyring-file={keys}", $"-tags-file={PathOf("tags")}"],
            inside: ["strace", "-D", "-f", "-y", "-o", trace, "-e", "trace=rename,renameat,renameat2,fsync"])).Started();

        Assert.Equal(0, CliResult.Of(Binaries.Ours, "tags", $"-rpc-addr={agent.Rpc}", "-set", "a=1").ExitCode);
        AssertSaved(trace, PathOf("tags"));
        Assert.Equal(0, CliResult.Of(Binaries.Ours, "keys", $"-rpc-addr={agent.Rpc}", "-install", Keys.Second).ExitCode);
        AssertSaved(trace, keys);
    }

    private void AssertSaved(string trace, string path)
    {
        string[] lines = File.ReadAllLines(trace);
        int moved = Array.FindIndex(lines, line => line.Contains($"\"{path}\"", StringComparison.Ordinal));
        Assert.True(moved > 0, string.Join('\n', lines));
        Assert.Contains(lines[..moved], line => line.Contains($"<{path}.new>", StringComparison.Ordinal));
        Assert.Contains(lines[moved..], line => line.Contains($"<{Folder}>", StringComparison.Ordinal));
    }
}
