using System;
using System.Diagnostics;
using System.IO;
using Serf.Agent.Handlers;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Real checks in a directory that has the file <c>sent</c>, and lacks <c>app</c>.</summary>
public sealed class PlaceholdersTests : IDisposable
{
    private static readonly string[] _missing = ["app"];

    private readonly string _directory = Directory.CreateTempSubdirectory("serf-check-").FullName;

    public void Dispose() => Directory.Delete(_directory, recursive: true);

    [Theory]
    [InlineData("cat app", true)]
    [InlineData("test -e app", true)]
    [InlineData("test -x app/bin/health", true)]
    [InlineData("stat app/port", true)]
    [InlineData("./app", true)]
    [InlineData("PATH=$PWD/app/bin health", true)]
    [InlineData("cd app", true)]
    [InlineData("readlink app", true)]
    [InlineData("echo 1 >app", true)]
    [InlineData("rm app", true)]
    [InlineData("mv sent app", true)]
    [InlineData("echo a*", true)]
    [InlineData("cat sent", false)]
    [InlineData("test -e other", false)]
    [InlineData("echo 1 >other", false)]
    [InlineData("pwd -P", false)]
    public void A_check_that_uses_a_missing_name_is_noticed(string check, bool isNoticed)
    {
        File.WriteAllText($"{_directory}/sent", "");
        Assert.SkipUnless(Placeholders.TryPlace(_directory, _missing), "The file system has no access times");

        using Process shell = Process.Start("/bin/sh", ["-c", $"exec >/dev/null 2>&1; cd \"$0\"; {check}", _directory]);
        shell.WaitForExit();

        Assert.Equal(isNoticed, Placeholders.WereUsed(_directory, _missing));
    }
}
