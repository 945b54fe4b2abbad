using System;
using System.IO;
using Serf.Primitives;
using Serf.Setup.Node;
using Serf.Wire.Crypto;
using Xunit;

namespace Serf.Tests.Setup;

public sealed class SetupFilesTests : IDisposable
{
    private readonly string _folder = Directory.CreateTempSubdirectory("serf-setup-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void A_directory_that_every_user_can_write_to_is_refused()
    {
        File.SetUnixFileMode(_folder, File.GetUnixFileMode(_folder) | UnixFileMode.OtherWrite);

        SerfException error = Assert.Throws<SerfException>(() => new SetupFiles(NodePlace.In(_folder), []));
        Assert.StartsWith("every user can write to", error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void The_invites_of_an_earlier_cluster_are_removed()
    {
        File.WriteAllText(_folder + "/keyring.invites", "");
        Keyring keyring = new();
        keyring.Add(new byte[32]);
        using SetupFiles files = new(NodePlace.In(_folder), []);
        files.Write(keyring);

        Assert.False(File.Exists(_folder + "/keyring.invites"));
    }
}
