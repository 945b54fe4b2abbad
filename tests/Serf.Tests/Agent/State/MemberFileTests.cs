using System;
using System.IO;
using Serf.Agent.State;
using Xunit;

namespace Serf.Tests.Agent.State;

public sealed class MemberFileTests : IDisposable
{
    private readonly string _root = Directory.CreateTempSubdirectory().FullName;

    public void Dispose() => Directory.Delete(_root, recursive: true);

    [Fact]
    public void The_place_follows_the_directory_and_the_machine_but_not_the_path()
    {
        string machineId = Path.Join(_root, "machine-id");
        ulong PlaceOf(string directory) => MemberFile.PlaceOf(Path.Join(_root, directory, "members"), machineId);
        Directory.CreateDirectory(Path.Join(_root, "store"));
        Directory.CreateDirectory(Path.Join(_root, "copy"));
        ulong place = PlaceOf("store");

        Directory.Move(Path.Join(_root, "store"), Path.Join(_root, "moved"));

        Assert.Equal((place, 0UL), (PlaceOf("moved"), PlaceOf("store")));
        Assert.DoesNotContain(PlaceOf("copy"), (ulong[])[place, 0]);
        File.WriteAllText(machineId, "0123456789abcdef0123456789abcdef\n");
        Assert.DoesNotContain(PlaceOf("moved"), (ulong[])[place, 0]);
    }
}
