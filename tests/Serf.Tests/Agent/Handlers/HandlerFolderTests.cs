using System.Diagnostics;
using System.IO;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

public sealed class HandlerFolderTests
{
    [Fact]
    public void A_folder_goes_while_a_handler_adds_files_to_it()
    {
        string folder = Directory.CreateTempSubdirectory("serf-handlers-").FullName;
        using Process handler = Process.Start(
            "sh", ["-c", "n=0; while [ $n -lt 5000 ] && : 2>/dev/null > \"$0/$n\"; do n=$((n + 1)); done", folder]);
        while (!File.Exists(Path.Combine(folder, "100")) && !handler.HasExited)
        {
        }

        HandlerFolder.Delete(folder);

        handler.WaitForExit();
        Assert.False(Directory.Exists(folder));
    }
}
