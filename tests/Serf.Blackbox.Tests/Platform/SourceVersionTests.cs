using System;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>build/version.sh in different copies of the source.</summary>
public sealed class SourceVersionTests : BlackboxTest
{
    // Creates a source tree of release 1.18.0. The times are seconds since 2020.
    private const string Prelude = """
        export GIT_CONFIG_GLOBAL=/dev/null GIT_CONFIG_SYSTEM=/dev/null
        at() { echo "@$((1577836800 + $1))"; }
        release() { echo "<Version>$1</Version>" > Directory.Build.props; }
        version() { sh "${1:-.}/build/version.sh"; }
        commit() {
            git add -A
            GIT_COMMITTER_DATE="$(at "$1") +0000" git -c user.name=x -c user.email=x@x commit --allow-empty -qm x
        }
        mkdir -p source/src source/dist source/build
        cd source
        cp "$1/build/version.sh" build
        touch src/file dist/file rd.xml Makefile Directory.Build.targets Directory.Packages.props
        release 1.18.0
        find . -type f -exec touch -d "$(at 50)" {} +
        """;

    [Fact]
    public void Every_copy_of_the_source_has_the_same_release()
    {
        Require.Tool("git");
        string[] versions = Versions("""
            git init -q
            commit 100
            echo text > README.md
            commit 200
            version
            git clone -q . ../full
            version ../full
            git clone -q --depth 1 "file://$PWD" ../shallow
            version ../shallow
            git archive --prefix=copy/ HEAD | tar -x -C ..
            cd ../copy
            version
            # Inside an unrelated repository, then in a new one before and after its first commit.
            (cd .. && git init -q && rm -rf source full shallow && commit 900)
            version
            git init -q
            version
            commit 300
            version
            """);

        Assert.Equal([.. Enumerable.Repeat("1.18.0.200", 6), "1.18.0.300"], versions);
    }

    [Fact]
    public void A_later_build_has_a_higher_version()
    {
        Require.Tool("git");
        string[] versions = Versions("""
            version
            git init -q
            commit 100
            version
            rm dist/file
            version
            echo change > Makefile
            touch -d "$(at 160)" Makefile
            version
            touch -d "$(at 170)" 'src/new file'
            version
            commit 1000
            version
            release 1.19.0
            commit 10
            version
            """);

        Assert.Equal(
            ["1.18.0.50", "1.18.0.100", "1.18.0.101", "1.18.0.160", "1.18.0.170", "1.18.0.1000", "1.19.0.10"],
            versions);
    }

    [Fact]
    public void Apt_and_NuGet_upgrade_to_this_source_whatever_the_times_of_its_files()
    {
        Require.Tool("dpkg");
        string[] versions = Versions("""
            cp "$1/Directory.Build.props" .
            for time in 1970-01-02 2026-12-26 2100-01-01; do
                find . -type f -exec touch -d "$time" {} +
                version
            done
            """);

        Assert.Equal(3, versions.Length);
        foreach ((string earlier, string later) in versions.Prepend("1.12.33").Zip(versions))
        {
            Assert.True(
                CliResult.Of("dpkg", "--compare-versions", earlier, "lt", later).ExitCode == 0, $"{earlier}, {later}");

            // NuGet compares as this class does, and has room for numbers of 31 bits.
            Assert.True(Version.Parse(earlier) < Version.Parse(later), $"{earlier}, {later}");
        }
    }

    [Fact]
    public void A_release_that_is_not_three_numbers_is_an_error()
    {
        CliResult result = Run("release 1.19\nversion");

        Assert.Equal((1, string.Empty), (result.ExitCode, result.Output));
        Assert.Contains("must be three numbers", result.Error, StringComparison.Ordinal);
    }

    private CliResult Run(string script) =>
        CliResult.Of("sh", null, ["-ec", $"cd '{Folder}'\n{Prelude}\n{script}", "sh", Binaries.RepositoryRoot()]);

    private string[] Versions(string script)
    {
        CliResult result = Run(script);
        Assert.Equal((0, string.Empty), (result.ExitCode, result.Error));
        return result.Output.TrimEnd().Split('\n');
    }
}
