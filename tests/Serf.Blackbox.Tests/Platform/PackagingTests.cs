using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>The files in dist/.</summary>
public sealed partial class PackagingTests : BlackboxTest
{
    private const string Notices = "The notices of this build.\n";

    private static readonly string _repository = Binaries.RepositoryRoot();

    [Fact]
    public void The_packages_have_the_version_that_the_program_prints()
    {
        string line = CliResult.Of(Binaries.Ours, "version").Output.Split('\n')[2];
        string version = CliResult.Of("sh", Path.Combine(_repository, "build/version.sh")).Output;

        // The fourth number is higher if the source has changed since the build.
        Assert.StartsWith(ReleaseOf($"Serf.Native {version}"), line, StringComparison.Ordinal);
    }

    [Fact]
    public void The_example_configuration_starts_an_agent() => StartsWithExample(Binaries.Ours);

    [Fact]
    public void The_example_configuration_starts_an_original()
    {
        Require.Peer();
        StartsWithExample(Binaries.Peer);
    }

    [Theory]
    [InlineData("dist/serf.service")]
    [InlineData("docs/install.md")]
    public void A_handler_that_runs_out_of_memory_does_not_stop_the_service(string unit) =>
        Assert.Contains("OOMPolicy=continue", File.ReadAllLines(Path.Combine(_repository, unit)));

    [Fact]
    public void The_unit_is_valid_and_leaves_the_service_little()
    {
        Require.Tool("systemd-analyze");
        // systemd-analyze requires the program at the path in the unit, and this root contains nothing else.
        string root = PathOf("root");
        foreach (string path in new[] { "usr/bin/serf", "bin/kill" })
        {
            Directory.CreateDirectory(Path.GetDirectoryName(Path.Combine(root, path))!);
            File.Copy(Binaries.Ours, Path.Combine(root, path));
        }

        string folder = Directory.CreateDirectory(Path.Combine(root, "etc/systemd/system")).FullName;
        File.Copy(Path.Combine(_repository, "dist/serf.service"), Path.Combine(folder, "serf.service"));
        CliResult verified = CliResult.Of(
            "systemd-analyze", "verify", "--man=no", $"--root={root}", "--recursive-errors=no", "serf.service");
        CliResult security = CliResult.Of(
            "systemd-analyze", "security", "--offline=true", "--threshold=20", "--no-pager",
            Path.Combine(_repository, "dist/serf.service"));

        Assert.Equal(string.Empty, verified.Error);
        Assert.Equal(0, verified.ExitCode);
        Assert.True(security.ExitCode == 0, security.Output);
    }

    [Fact]
    public void The_Debian_package_holds_what_it_must_and_takes_the_place_of_the_original()
    {
        Require.Tool("dpkg-deb");
        string made = Made();
        Build("deb.sh", made, "1.2.3");
        Build("deb.sh", made, "1.2.4");

        // The pattern in the manual must name one file.
        string package = Directory.GetFiles(Folder, "serf-native_*.deb").Single();
        string fields = CliResult.Of("dpkg-deb", "-f", package).Output;
        string root = PathOf("unpacked");
        Assert.Equal(0, CliResult.Of("dpkg-deb", "-x", package, root).ExitCode);

        Assert.Contains("\nVersion: 1.2.4\n", fields, StringComparison.Ordinal);
        Assert.Contains("\nConflicts: serf\n", fields, StringComparison.Ordinal);
        Assert.Contains("\nReplaces: serf\n", fields, StringComparison.Ordinal);
        Assert.Contains("\nProvides: serf (= ", fields, StringComparison.Ordinal);
        Assert.All(
            (string[])[
                "usr/bin/serf", "lib/systemd/system/serf.service", "etc/default/serf", "usr/share/man/man1/serf.1.gz",
                "usr/share/doc/serf-native/copyright", "usr/share/doc/serf-native/changelog.gz",
                "usr/share/serf/serf-alerts.yml",
            ],
            path => Assert.True(File.Exists(Path.Combine(root, path)), path));
        Assert.Equal(Notices, File.ReadAllText(Path.Combine(root, "usr/share/doc/serf-native/copyright")));
        AssertLinksLeadSomewhere(Path.Combine(root, "usr/share/doc/serf-native"));
    }

    [Fact]
    public void Purging_one_of_the_two_Debian_packages_leaves_the_service_of_the_other_enabled()
    {
        Require.Tool("deb-systemd-helper");
        Require.MountNamespaces();
        // The purge of the original's package makes the same call as `theirs`.
        string script = Write("packages", $$"""
            set -e
            for folder in /run /var/lib /etc/systemd /lib/systemd/system; do mount -t tmpfs none $folder; done
            mkdir -p /run/systemd/system /run/bin /etc/systemd/system
            for tool in deb-systemd-invoke deluser rmdir chgrp; do ln -s /bin/true /run/bin/$tool; done
            printf '#!/bin/sh\ncase "$*" in *preset*) exec /bin/systemctl "$@";; esac\n' >/run/bin/systemctl
            chmod +x /run/bin/systemctl
            export PATH=/run/bin:$PATH DPKG_MAINTSCRIPT_PACKAGE=serf
            cd '{{_repository}}/dist'
            theirs() { deb-systemd-helper $1 serf.service; }
            state() { [ -L /etc/systemd/system/multi-user.target.wants/serf.service ] && echo enabled || echo disabled; }
            cp serf.service /lib/systemd/system
            theirs enable
            sh debian/postinst abort-remove
            theirs purge
            first=$(state)
            sh debian/prerm remove
            sh debian/postrm purge
            second=$(state)
            rm /lib/systemd/system/serf.service
            sh debian/postrm purge
            echo $first $second $(state)
            """);

        CliResult result = CliResult.Of("unshare", "-m", "sh", script);

        Assert.True(result.Output == "enabled enabled disabled\n", result.Output + result.Error);
    }

    [Fact]
    public void The_archive_installs_and_removes_itself()
    {
        Build("archive.sh", Made(), "1.2.3");
        string archive = Directory.GetFiles(Folder, "serf-native-*.tar.gz").Single();
        Assert.Equal(0, CliResult.Of("tar", "-C", Folder, "-xf", archive).ExitCode);
        string unpacked = archive[..^".tar.gz".Length];
        string destination = PathOf("destination");
        string[] install = [$"DESTDIR={destination}", "PREFIX=/opt/serf", "sh", Path.Combine(unpacked, "install.sh")];

        CliResult installed = CliResult.Of("env", install);
        Assert.True(installed.ExitCode == 0, installed.Output + installed.Error);
        Assert.Equal(0, CliResult.Of(Path.Combine(destination, "opt/serf/bin/serf"), "version").ExitCode);
        Assert.True(File.Exists(Path.Combine(destination, "opt/serf/share/serf/serf-alerts.yml")));

        // systemd reads no units below /opt.
        Assert.Contains(
            "\nExecStart=/opt/serf/bin/serf agent ",
            File.ReadAllText(Path.Combine(destination, "etc/systemd/system/serf.service")),
            StringComparison.Ordinal);
        Assert.Equal(Notices, File.ReadAllText(Path.Combine(unpacked, "LICENSES")));
        Assert.Equal(Notices, File.ReadAllText(Path.Combine(destination, "opt/serf/share/serf/LICENSES")));
        AssertLinksLeadSomewhere(unpacked);

        Assert.Equal(0, CliResult.Of("env", [.. install, "uninstall"]).ExitCode);
        Assert.Empty(Directory.GetFiles(destination, "*", SearchOption.AllDirectories));
    }

    [Fact]
    public void The_list_of_components_has_every_referenced_library_and_its_license()
    {
        string[] listed = [.. Components().Split('\n', StringSplitOptions.RemoveEmptyEntries)];
        string[] names = [.. listed.Select(line => line.Split(' ')[0])];
        string licenses = Licenses();
        IEnumerable<string> referenced = ((string[])["Serf", "Serf.Gossip"])
            .Select(project => XDocument.Load(Path.Combine(_repository, "src", project, project + ".csproj")))
            .SelectMany(project => project.Descendants("PackageReference"))
            .Where(reference => reference.Attribute("PrivateAssets") is null)
            .Select(reference => reference.Attribute("Include")!.Value);

        Assert.Superset(referenced.ToHashSet(), names.ToHashSet());
        Assert.Contains("OpenSSL", names);
        Assert.Contains("libsodium", names);
        Assert.Contains("glibc", names);
        Assert.All(listed, line => Assert.Equal(4, line.Split(' ').Length));

        // Each has a heading.
        Assert.All(names, name => Assert.Matches($@"(?m)^{Regex.Escape(name)}(:.*)?\n[-=]+$|, {Regex.Escape(name)}\n-+$", licenses));
        Assert.All(
            (string[])["LICENSE", "dist/notices/Apache-2.0", "dist/notices/LGPL-2.1", "dist/notices/glibc.copyright"],
            file => Assert.Contains(File.ReadAllText(Path.Combine(_repository, file)).Trim(), licenses, StringComparison.Ordinal));
        Assert.Contains(".NET Runtime uses third-party libraries", licenses, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("libcrypto.a")]
    [InlineData("libsodium.a")]
    [InlineData("libc.a")]
    [InlineData("libgcc.a")]
    public void Make_links_again_when_an_archive_changes_without_a_new_version_or_time(string archive)
    {
        // Like the SDK, this dotnet does not link while its last output exists.
        string script = Write("update", $$"""
            set -e
            cd '{{Folder}}'
            mkdir bin lib src
            for file in Makefile build dist rd.xml Directory.Build.props Directory.Build.targets Directory.Packages.props; do
                cp -r '{{_repository}}'/$file .
            done
            cat >bin/dotnet <<'END'
            #!/bin/sh
            native=artifacts/bin/Serf/release_linux-{{Processor}}/native
            [ "$1" = publish ] && [ ! -e $native/serf ] || exit 0
            mkdir -p out $native
            echo linked | tee out/serf $native/serf
            END
            printf '#!/bin/sh\nexec gcc -L"$PWD/lib" "$@"\n' >bin/linker
            chmod +x bin/*
            build() { echo $1; MAKEFLAGS= PATH=$PWD/bin:$PATH make -s -o prerequisites-aot out/serf LINKER=linker; }
            original=$(gcc -print-file-name={{archive}})
            cp -p "$original" lib
            build first
            build unchanged
            echo 'int fix;' | gcc -x c -c -o fix.o -
            ar r lib/{{archive}} fix.o
            touch -r "$original" lib/{{archive}}
            build updated
            """);

        CliResult result = CliResult.Of("sh", null, [script], TimeSpan.FromSeconds(120));

        Assert.True(result.Output == "first\nlinked\nunchanged\nupdated\nlinked\n", result.Output + result.Error);
    }

    [Fact]
    public void The_image_holds_the_program_alone_and_runs_it_as_the_first_process_without_rights()
    {
        Require.ProcessNamespaces();
        ContainerImage image = new(
            Path.Combine(_repository, "dist/Dockerfile"),
            "program",
            _repository,
            new Dictionary<string, string>
            {
                ["/build/out/serf"] = Binaries.Ours,
                ["/build/out/texts/LICENSES"] = Write("LICENSES", Notices),
            },
            PathOf("root"));
        Agent friend = Start("friend");
        string address = NextAddress();
        string rpc = $"-rpc-addr={address}:{Agent.RpcPort}";
        string[] run = image.Run(
            "agent", "-node=contained", $"-bind={address}:{Agent.GossipPort}", rpc, $"-join={friend.Gossip}");
        SerfProcess container = Keep(new SerfProcess(run[0], run[1..]));
        container.WaitForOutput("==> Log data will now stream in as it occurs:");
        friend.AwaitStatuses("contained=alive friend=alive");
        int id = ChildOf(container.Id);
        string[] status = File.ReadAllLines($"/proc/{id}/status");
        string[] members = image.Execute("/serf", "members", "-format=json", rpc);
        CliResult asked = CliResult.Of(members[0], members[1..]);

        Assert.Equal(
            ["/data/README", "/data/snapshot", "/etc/group", "/etc/passwd", "/serf", "/usr/share/serf/LICENSES"],
            image.Files.Where(file => !file.StartsWith("/data/events/", StringComparison.Ordinal)));
        Assert.Contains("/data/events/head", image.Files);
        Assert.Equal("65532:65532", image.User);
        Assert.Equal($"NSpid:\t{id}\t1", status.Single(line => line.StartsWith("NSpid:", StringComparison.Ordinal)));
        Assert.Equal(
            "Uid:\t65532\t65532\t65532\t65532",
            status.Single(line => line.StartsWith("Uid:", StringComparison.Ordinal)));
        Assert.EndsWith(
            "0000000000000000",
            status.Single(line => line.StartsWith("CapEff:", StringComparison.Ordinal)),
            StringComparison.Ordinal);
        Assert.Equal(2, JsonNode.Parse(asked.Output)!["members"]!.AsArray().Count);
        Assert.Equal("SIGINT", image.StopSignal);
        Assert.Equal(0, CliResult.Of("kill", "-INT", $"{id}").ExitCode);
        Assert.Equal(0, container.WaitForExit());
        friend.AwaitStatuses("contained=left friend=alive");
    }

    private static string Processor =>
        RuntimeInformation.ProcessArchitecture == Architecture.Arm64 ? "arm64" : "x64";

    private static string Components() => CliResult.Of(
        "env", "LINKER=gcc", "sh", Path.Combine(_repository, "build/components.sh"), Processor).Output;

    private string Licenses()
    {
        CliResult result = CliResult.Of(
            "sh", Path.Combine(_repository, "build/licenses.sh"), Write("components", Components()),
            Path.Combine(_repository, "artifacts/obj/Serf/project.assets.json"));
        Assert.True(result.ExitCode == 0, result.Error);
        return result.Output;
    }

    /// <returns>A directory with the files that <c>make</c> puts into <c>out</c>.</returns>
    private string Made()
    {
        string made = PathOf("made");
        string texts = Directory.CreateDirectory(Path.Combine(made, "texts")).FullName;
        File.Copy(Binaries.Ours, Path.Combine(made, "serf"));
        foreach (string shell in new[] { "bash", "zsh", "fish" })
        {
            File.WriteAllText(
                Path.Combine(texts, "serf." + shell), CliResult.Of(Binaries.Ours, "completion", shell).Output);
        }

        File.WriteAllText(
            Path.Combine(texts, "serf.1"),
            CliResult.Of("sh", Path.Combine(_repository, "build/man.sh"), Binaries.Ours, "1.2.3").Output);
        File.WriteAllText(Path.Combine(texts, "LICENSES"), Notices);
        return made;
    }

    private void Build(string script, string made, string version)
    {
        // A busy machine needs long to compress the package.
        CliResult built = CliResult.Of(
            "env", null,
            [
                "SOURCE_DATE_EPOCH=1766203200", "DPKG_DEB_COMPRESSOR_LEVEL=1", "sh",
                Path.Combine(_repository, "build", script), made, Folder, version, Processor,
            ],
            TimeSpan.FromSeconds(120));
        Assert.True(built.ExitCode == 0, built.Output + built.Error);
    }

    private static void AssertLinksLeadSomewhere(string folder)
    {
        int count = 0;
        foreach (string page in Directory.GetFiles(folder, "*.md", SearchOption.AllDirectories))
        {
            foreach (Match link in Link().Matches(File.ReadAllText(page)))
            {
                string target = Path.Combine(Path.GetDirectoryName(page)!, link.Groups["path"].Value);
                Assert.True(Path.Exists(target), $"{page}: {link.Value}");
                count++;
            }
        }

        Assert.True(count > 50, $"{count} links");
    }

    /// <summary>A link to another file of the manual, without its section.</summary>
    [GeneratedRegex(@"\]\((?!\w+:)(?<path>[^)#\s]+)[^)]*\)")]
    private static partial Regex Link();

    private static string ReleaseOf(string version) => string.Join('.', version.Trim().Split('.')[..4]);

    private static int ChildOf(int id)
    {
        return int.Parse(File.ReadAllText($"/proc/{id}/task/{id}/children").Trim());
    }

    private void StartsWithExample(string binary)
    {
        JsonNode example = JsonNode.Parse(File.ReadAllText(Path.Combine(_repository, "dist/serf.json")))!;
        string address = NextAddress();

        // The example without the settings of another machine.
        example["bind"] = $"{address}:{Agent.GossipPort}";
        example["rpc_addr"] = $"{address}:{Agent.RpcPort}";
        example["snapshot_path"] = PathOf("snapshot");
        example["keyring_file"] = Write("keyring.json", $"[\"{Keys.First}\"]");
        example["retry_join"] = new JsonArray($"{NextAddress()}:{Agent.GossipPort}");
        if (binary != Binaries.Ours)
        {
            // As for a rollback.
            example.AsObject().Remove("returns_after_stop");
        }

        SerfProcess agent = Keep(new SerfProcess(
            binary, ["agent", $"-config-file={Write("serf.json", example.ToJsonString())}"]));
        agent.WaitForOutput("==> Log data will now stream in as it occurs:");
        CliResult members = CliResult.Of(
            binary, "members", $"-rpc-addr={address}:{Agent.RpcPort}", "-tag", "role=web");

        Assert.StartsWith($"{example["node_name"]}  ", members.Output, StringComparison.Ordinal);
        Assert.Contains("Encrypted: true", agent.Output, StringComparison.Ordinal);
        Assert.Contains("Snapshot: true", agent.Output, StringComparison.Ordinal);
    }
}
