using System;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Blackbox.Commands;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Files;

/// <summary>Files arrive as with scp: their names, their modes, and the umask of the command.</summary>
public sealed class FileArrivalTests : CommandCluster
{
    [Fact]
    public void Modes_apply_to_the_agents_of_these_tests() =>
        AssertEnds(1, "Permission denied", RunAsAnna(Webs(1)[0], "touch a; chmod 400 a; echo > a"));

    [Fact]
    public void Usual_and_odd_names_reach_commands_and_handlers()
    {
        string[] names = [".env", "app@.service", "app (1).tgz", "libx_1%3a2.0_amd64.deb", "-rf", "$(id)", "Gr\u00fc\u00dfe", "it's"];
        Agent ci = Node("ci", null, AllowsAnna);
        Node("web", ci, AllowsAnna, $"-event-handler=user:deploy=cp -r \"${{SERF_FILE%/*}}\" {PathOf("handled")}");
        string[] files = [.. names.Select(name => Archive(name, 100))];

        AssertEnds(0, "1 of 1", RunAsAnna(ci, [.. files, "-node=web", $"cp -r . {PathOf("ran")}"]));
        AssertEnds(0, "web: ok", Deploy(ci, [.. files, "deploy"]));

        Assert.All(names, name => Assert.Equal(File.ReadAllBytes(PathOf(name)), File.ReadAllBytes(PathOf("ran/" + name))));
        Assert.All(names, name => Assert.Equal(File.ReadAllBytes(PathOf(name)), File.ReadAllBytes(PathOf("handled/" + name))));
    }

    [Fact]
    public void A_name_that_would_reorder_the_line_is_printed_with_an_escape()
    {
        CliResult result = RunAsAnna(Webs(1)[0], Archive("a\u202eb", 1), "true");

        AssertEnds(0, @"Uploaded a\\u202eb", result);
        Assert.DoesNotContain('\u202e', result.Output + result.Error);
    }

    [Fact]
    public void A_tilde_means_the_home_directory()
    {
        Agent web = Webs(1)[0];
        Write("notes", "at home\n");

        AssertEnds(0, @"web1 \| at home", CliResult.Of(
            "env", $"HOME={Folder}", Binaries.Ours, "run", $"-rpc-addr={web.Rpc}", $"-sign={PathOf("anna")}", "-file=~/notes", "cat notes"));
    }

    [Fact]
    public void Group_and_others_gain_nothing_and_only_a_handler_has_the_umask_of_the_agent()
    {
        (string Name, string Text, string Sent)[] sent =
        [
            ("a", "key", "600"), ("b", "key", "400"), ("c", "data", "640"), ("d", "data", "666"), ("e", "true", "4755"),
            ("f", "#!/bin/sh", "644"), ("g", "#!/bin/sh", "600"),
        ];
        const string Show = "cd \"${SERF_FILE%/*}\"; echo $(stat -c %a *) $(umask)";
        Agent ci = Node("ci", null, AllowsAnna);
        string[] flags = [$"-event-store={PathOf("web.store")}", AllowsAnna, $"-event-handler=user:deploy={Show}"];
        Joined(new Agent(Binaries.Ours, "web", NextAddress(), flags, null, ["sh", "-c", "umask 077; exec \"$@\"", "sh"]), ci);
        string[] files = [.. sent.Select(file => $"-file={Write(file.Name, file.Text)}")];

        // The test's user gets the files at this start. A change of the owner clears set-user-ID.
        ci.Run("members");
        Array.ForEach(sent, file => File.SetUnixFileMode(PathOf(file.Name), (UnixFileMode)Convert.ToInt32(file.Sent, 8)));

        AssertEnds(0, "600 600 640 644 755 744 700 0022", RunAsAnna(ci, [.. files, "-node=web", Show]));
        AssertEnds(0, "600 600 640 644 755 644 600 0077", Deploy(ci, [.. files, "deploy"]));
    }

    [Fact]
    public void A_handler_copies_its_file_to_the_same_place_twice()
    {
        Agent web = Node("web", null, $"-event-handler=user:deploy=cp \"$SERF_FILE\" {PathOf("live.conf")}");

        AssertEnds(0, "web: ok", Deploy(web, $"-file={Write("app.conf", "v1")}", "deploy"));
        AssertEnds(0, "web: ok", Deploy(web, $"-file={Write("app.conf", "v2")}", "deploy"));

        Assert.Equal("v2", File.ReadAllText(PathOf("live.conf")));
    }

    [Fact]
    public void A_script_from_Windows_gets_a_hint_and_keeps_its_bytes()
    {
        Agent web = Webs(1)[0];
        (string Name, string Text, string? Hint)[] files =
        [
            ("deploy", "#!/bin/sh\r\ntrue\r\n", "CRLF"), ("a.sh", "true\r\n", "CRLF"), (".env", "A=1\r\n", "CRLF"),
            ("b", "\u00ef\u00bb\u00bf#!/bin/sh\n", "byte-order mark"), ("c.sh", "\u00ff\u00fet\0", "UTF-16"),
            ("table.csv", "\u00ef\u00bb\u00bfa,b\r\n", null), ("installer.sh", "#!/bin/sh\nexit\n\0\r\n", null),
        ];
        Array.ForEach(files, file => File.WriteAllBytes(PathOf(file.Name), Encoding.Latin1.GetBytes(file.Text)));

        CliResult result = RunAsAnna(web, [.. files.Select(file => $"-file={PathOf(file.Name)}"), $"cmp deploy {PathOf("deploy")}"]);

        Assert.All(files.Where(file => file.Hint is not null), file => AssertEnds(0, $"Hint: {PathOf(file.Name)} .*{file.Hint}", result));
        Assert.All(files.Where(file => file.Hint is null), file => Assert.DoesNotContain(file.Name, result.Error, StringComparison.Ordinal));
    }

    [Fact]
    public void A_file_above_the_size_of_the_store_is_refused_before_it_is_read()
    {
        Agent web = Webs(1, Setting("\"file_store_size\": \"1MiB\""))[0];

        // Reading this file would be an error of its own.
        CliResult result = RunAsAnna(web, "-file=/proc/version", Archive(size: 2_000_000), "true");

        AssertEnds(1, "needs 2.0 MB, and the agent's file_store_size is 1.0 MB", result);
    }
}
