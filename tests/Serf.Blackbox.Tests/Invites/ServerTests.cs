using System;
using System.Buffers.Text;
using System.IO;
using System.Linq;
using System.Text;
using System.Text.Json;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Invites;

/// <summary>Joins between servers that have their own networks, firewalls and disks, with the default flags.</summary>
public sealed class ServerTests : BlackboxTest
{
    private const string StartAgent = """serf agent -config-dir="$HOME/.serf" > serf.log 2>&1 &""";
    private const string First = $"serf init\n{StartAgent}\nserf wait\nserf invite > ../token\n";
    private const string Join = $"serf join - < ../token\n{StartAgent}\nserf wait -alive=2\n";
    private const string SmallDisk = "mkdir -m 700 .serf; mount -t tmpfs -o size=64m,mode=700 none .serf\n";
    private const string Fill = "! cat /dev/zero > .serf/filler 2> /dev/null\n";

    [Fact]
    public void The_setup_without_root_works_as_the_manual_says()
    {
        Require.Isolation("ip");
        Runbook page = new(Path.Combine(Binaries.RepositoryRoot(), "docs", "setup.md"));
        Servers servers = Keep(new Servers(Folder, 3));

        string token = Regex.Match(servers.On(1, page["first"]), @"serf1:\S+").Value;
        string others = page["others"].Replace("TOKEN", token, StringComparison.Ordinal);
        servers.On(2, others);
        servers.On(3, others);

        // A reader takes longer to change terminals than an agent takes to start.
        servers.On(1, "serf wait -alive=3");
        string output = servers.On(3, "serf event -wait hello");
        Assert.All([1, 2, 3], n => Assert.Matches($@"web{n}: ok .*: web{n}\n", output));
        Assert.EndsWith("3 of 3 nodes succeeded\n", output, StringComparison.Ordinal);
        Assert.Contains("encrypted = true", servers.On(2, "serf info"), StringComparison.Ordinal);
    }

    [Fact]
    public void A_server_that_boots_with_the_hostname_of_a_stopped_one_does_not_stand_in_for_it()
    {
        Require.Isolation("ip");
        const string Stop = "kill $(cat pid); while serf info > /dev/null 2>&1 || kill -0 $(cat pid) 2> /dev/null; do sleep 0.1; done\n";
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, First + "echo $! > pid");
        servers.On(2, Join + "echo $! > pid");
        servers.On(2, Stop);
        servers.On(1, Stop);

        string output = servers.On(1, $"hostname web2\n{StartAgent}\nserf wait\nserf event -wait=2s hello || echo failed; cat serf.log");

        Assert.Contains("web2: down", output, StringComparison.Ordinal);
        Assert.Contains("\nfailed\n", output, StringComparison.Ordinal);
        Assert.Contains("so this node is still called web1", output, StringComparison.Ordinal);
    }

    [Fact]
    public void Changed_tags_survive_a_crash_and_a_reload_beside_the_configured_ones()
    {
        Require.Isolation("ip");
        const string Restart = $"kill -KILL $!; wait $! || :\n{StartAgent}\nserf wait | awk '{{ print $4 }}'\n";
        Servers servers = Keep(new Servers(Folder, 1));
        servers.On(1, "serf init -tag=role=web -tag=old=1 -tag=zone=a");

        string output = servers.On(1, $$"""
            {{StartAgent}}
            serf wait > /dev/null
            serf tags -set drain=yes -set zone=b -delete old > /dev/null
            {{Restart}}
            serf reload > /dev/null
            {{Restart}}
            echo '{ "tags": { "zone": "c" } }' > .serf/zone.json
            {{Restart}}
            rm .serf/zone.json
            serf tags -delete drain > /dev/null
            {{Restart}}
            """);

        Assert.Equal(
            ["drain=yes,role=web,zone=b", "drain=yes,role=web,zone=b", "drain=yes,role=web,zone=c", "role=web,zone=a"],
            Regex.Matches(output, @"(?m)^\S*role=\S*$").Select(static match => match.Value));
    }

    [Fact]
    public void A_server_with_a_full_disk_can_be_drained_and_says_that_a_restart_would_undo_that()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 1));

        string output = servers.On(1, $"{SmallDisk}{First}{Fill}serf tags -set drain=yes || echo failed\nserf members");

        Assert.Matches(@"(?s)a restart would undo that.*no space left.*\nfailed\n.*drain=yes", output);
    }

    [Fact]
    public void Once_works_on_a_server_that_receives_no_packets()
    {
        Require.Isolation("ip", "nft");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, First);
        servers.On(2, Join + "serf once first -- true");

        string output = servers.On(2, """
            nft 'add table inet t; add chain inet t c { type filter hook input priority 0; }; add rule inet t c udp dport 7946 drop'
            serf once -timeout=30s second -- echo ran
            """);

        Assert.Contains("ran\n", output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(1, "tcp")]
    [InlineData(1, "udp")]
    [InlineData(2, "tcp")]
    [InlineData(2, "udp")]
    public void A_blocked_port_is_named_and_the_token_stays_valid(int server, string protocol)
    {
        Require.Isolation("ip", "nft");
        Servers servers = Keep(new Servers(Folder, 3));
        servers.On(1, First);

        // Like most firewalls, it accepts replies, which hides the missing rule from a simple test.
        servers.On(server, $$"""
            nft 'table ip t { chain c { type filter hook input priority 0
                ct direction reply accept; {{protocol}} dport 7946 drop; }; }'
            """);
        string output = servers.On(2, "serf join -timeout=3s - < ../token 2>&1 || echo \"exit $?\"; ls .serf");

        Assert.Contains(protocol.ToUpperInvariant(), output, StringComparison.Ordinal);
        Assert.Contains($"10.0.0.{server}:7946", output, StringComparison.Ordinal);
        Assert.Matches(@"exit 1\n(join\.key\n)?\z", output);
        servers.On(server, "nft flush ruleset");
        servers.On(2, Join);
    }

    [Fact]
    public void Neither_the_key_nor_the_token_is_in_a_packet_or_a_log()
    {
        Require.Isolation("ip", "python3");
        Servers servers = Keep(new Servers(Folder, 2));
        Write("record.py", """
            import socket
            link = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(3))
            link.bind(("eth0", 3))
            with open("../packets", "wb", buffering=0) as file:
                while True:
                    file.write(link.recv(70000))
            """);
        const string Recorder = "python3 ../record.py & until [ -e ../packets ]; do sleep 0.05; done\n";
        string said = servers.On(1, Recorder + First.Replace("serf agent", "serf agent -log-level=trace", StringComparison.Ordinal));
        said += servers.On(2, Join.Replace("serf agent", "serf agent -log-level=trace", StringComparison.Ordinal));
        said += servers.On(1, """
            python3 -c 'import socket; socket.socket(type=socket.SOCK_DGRAM).sendto(b"the end", ("10.0.0.2", 9))'
            until grep -q 'the end' ../packets; do sleep 0.05; done
            serf history; serf info; serf invite -list; cat ../web?/serf.log ../web?/.serf/00-cluster.json
            """);

        string key = JsonSerializer.Deserialize<string[]>(File.ReadAllText(PathOf("web2/.serf/keyring")))![0];
        string token = File.ReadAllText(PathOf("token")).Trim()["serf1:".Length..];
        byte[] tokenBytes = Base64Url.DecodeFromChars(token);
        byte[] seen = [.. File.ReadAllBytes(PathOf("packets")), .. Encoding.UTF8.GetBytes(said)];
        Assert.True(seen.AsSpan().IndexOf((byte[])[223, 1, 0, 0]) >= 0, "The answer was not recorded.");
        Assert.All(
            [Convert.FromBase64String(key), tokenBytes[32..64], Encoding.ASCII.GetBytes(key), Encoding.ASCII.GetBytes(token[44..])],
            secret => Assert.Equal(-1, seen.AsSpan().IndexOf(secret.AsSpan(0, 12))));
    }

    [Fact]
    public void An_inviter_with_a_full_disk_admits_nobody_until_it_has_room()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, SmallDisk + First + Fill);

        string refused = servers.On(1, "serf invite 2>&1 || echo \"exit $?\"");
        Assert.Matches("(?is)no space left.*exit 1\n", refused);
        Assert.DoesNotContain("serf1:", refused, StringComparison.Ordinal);
        Assert.Matches(
            "(?is)no space left.*exit 1\njoin.key\n$",
            servers.On(2, "serf join -timeout=3s - < ../token 2>&1 || echo \"exit $?\"; ls .serf"));

        servers.On(1, "rm .serf/filler");
        servers.On(2, Join);
    }

    [Fact]
    public void A_join_on_a_full_disk_can_be_repeated_however_far_it_got()
    {
        Require.Isolation("ip");
        Servers servers = Keep(new Servers(Folder, 2));
        servers.On(1, First);

        // Each attempt has one more page of room.
        string output = servers.On(2, $$"""
            {{SmallDisk}}{{Fill}}
            until serf join - < ../token > said 2>&1; do
                grep -i 'no space left' said || { cat said; exit 1; }
                [ ! -e .serf/00-cluster.json ]
                truncate -s -$(getconf PAGESIZE) .serf/filler
            done
            rm .serf/filler
            {{StartAgent}}
            serf wait -alive=2 > /dev/null
            """);

        Assert.True(output.Split('\n').Length > 3, output);
    }
}
