using System;
using System.IO;
using System.Runtime.InteropServices;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>build/prerequisites.sh as root on a machine without libraries. The package tools are stubs.</summary>
public sealed class PrerequisitesTests : BlackboxTest
{
    private const string Stubs = """
        stub() { printf '#!/bin/sh\n%s\n' "$2" > "$1"; chmod +x "$1"; }
        : > changes
        stub id 'echo 0'
        stub dotnet 'echo 10.0.100'
        stub dpkg 'case $1 in --print-*) ;; *) echo "dpkg $*" >> changes ;; esac'
        stub apt-get 'echo "apt-get $*" >> changes; [ "$1" != install ] || : > installed'
        for compiler in gcc aarch64-linux-gnu-gcc x86_64-linux-gnu-gcc; do stub $compiler '[ -e installed ]'; done
        export PATH="$PWD:$PATH" SHELL=/bin/sh LINKER=gcc
        """;

    private static readonly string _foreign = RuntimeInformation.OSArchitecture == Architecture.Arm64 ? "amd64" : "arm64";

    private string Changes => File.ReadAllText(PathOf("changes"));

    [Theory]
    [InlineData("sh \"$SCRIPT\" dist", "")]
    [InlineData("LINKER=aarch64-linux-gnu-gcc sh \"$SCRIPT\" aot", "arm64")]
    public void Without_a_terminal_a_cross_build_only_prints_the_commands(string command, string foreign)
    {
        CliResult result = Run("echo y | " + command);

        Assert.NotEqual(0, result.ExitCode);
        Assert.Contains($"sudo dpkg --add-architecture {foreign}", result.Error, StringComparison.Ordinal);
        Assert.Equal(string.Empty, Changes);
    }

    [Fact]
    public void In_a_terminal_the_machine_changes_only_after_yes()
    {
        Require.Tool("script");
        const string Command = " | script -qec 'sh \"$SCRIPT\" dist' /dev/null";

        CliResult refused = Run("echo" + Command);
        Assert.Contains($"adds the architecture {_foreign}", refused.Output, StringComparison.Ordinal);
        Assert.Equal((1, string.Empty), (refused.ExitCode, Changes));

        Assert.Equal(0, Run("echo y" + Command).ExitCode);
        Assert.Matches($"^dpkg --add-architecture {_foreign}\napt-get update.*\napt-get install .*libssl-dev:{_foreign}", Changes);
    }

    [Fact]
    public void A_native_build_installs_its_packages_without_a_question()
    {
        Assert.Equal(0, Run("sh \"$SCRIPT\" aot").ExitCode);
        Assert.Matches("^apt-get update.*\napt-get install .*libsodium-dev\n$", Changes);
    }

    private CliResult Run(string command) => CliResult.Of(
        "sh",
        null,
        [
            "-ec", $"export SCRIPT=\"$1/build/prerequisites.sh\"\ncd '{Folder}'\n{Stubs}\n{command}",
            "sh", Binaries.RepositoryRoot(),
        ]);
}
