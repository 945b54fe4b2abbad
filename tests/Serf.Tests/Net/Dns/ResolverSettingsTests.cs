using System;
using System.Collections.Generic;
using System.IO;
using Serf.Net.Dns;
using Xunit;

namespace Serf.Tests.Net.Dns;

public sealed class ResolverSettingsTests
{
    [Theory]
    [InlineData("nameserver 127.0.0.9", "127.0.0.9:53")]
    [InlineData("nameserver 127.0.0.9:54", "127.0.0.9:54")]
    [InlineData("nameserver\t::1 # local", "[::1]:53")]
    [InlineData("nameserver 127.0.0.9;local", "127.0.0.9:53")]
    [InlineData("nameserver [::1]:54", "[::1]:54")]
    [InlineData("nameserver fe80::1%lo", "[fe80::1%1]:53")]
    [InlineData("nameserver fe80::1%7", "[fe80::1%7]:53")]
    [InlineData(
        "# nameserver 1.1.1.1\n;nameserver 1.1.1.2\nnameservers 1.1.1.3\nsearch a\r\n  nameserver 9.9.9.9\r\n"
        + "nameserver 8.8.8.8",
        "9.9.9.9:53 8.8.8.8:53")]
    [InlineData("nameserver example\nnameserver 8.8.8.8:x\nnameserver 8.8.8.8", "8.8.8.8:53")]
    [InlineData("nameserver 1.1.1.1\nnameserver 1.1.1.2\nnameserver 1.1.1.3\nnameserver 1.1.1.4",
        "1.1.1.1:53 1.1.1.2:53 1.1.1.3:53")]
    [InlineData("nameserver", "")]
    [InlineData("", "")]
    public void The_name_servers_keep_the_order_of_the_file(string text, string expected) => Assert.Equal(
        expected, string.Join(' ', Parse(text).Servers));

    // The order in which the C library asks.
    [Theory]
    [InlineData("", "a.b", "a.b.")]
    [InlineData("search x y.z.", "a.b", "a.b. a.b.x. a.b.y.z.")]
    [InlineData("search x y.z.", "a.b.", "a.b.")]
    [InlineData("search x\noptions ndots:2", "a.b", "a.b.x. a.b.")]
    [InlineData("search x\noptions ndots:2", "a.b.c", "a.b.c. a.b.c.x.")]
    [InlineData("search x\noptions ndots:2", "a.b.", "a.b.")]
    [InlineData("search x\noptions ndots:0", "a", "a. a.x.")]
    [InlineData("search . x\noptions ndots:9", "a.b", "a.b. a.b.x.")]
    [InlineData("search x\ndomain y z", "a.b", "a.b. a.b.y.")]
    [InlineData("domain y\nsearch x z", "a.b", "a.b. a.b.x. a.b.z.")]
    [InlineData("options ndots:99 rotate\nsearch x", "a.b.c.d.e.f", "a.b.c.d.e.f.x. a.b.c.d.e.f.")]
    [InlineData(
        "nameserver 10.96.0.10\nsearch prod.svc.cluster.local svc.cluster.local cluster.local\noptions ndots:5",
        "serf.prod",
        "serf.prod.prod.svc.cluster.local. serf.prod.svc.cluster.local. serf.prod.cluster.local. serf.prod.")]
    public void A_name_stands_for_others_in_the_order_of_the_rules(string text, string name, string expected) =>
        Assert.Equal(expected, string.Join(' ', Parse(text).Candidates(name)));

    [Fact]
    public void The_environment_wins_over_the_file_and_the_host_name_stands_in_for_it()
    {
        Dictionary<string, string> environment = new()
        {
            ["LOCALDOMAIN"] = "mine yours", ["RES_OPTIONS"] = "ndots:3 no-aaaa",
        };
        ResolverFiles files = new()
        {
            Variable = name => environment.GetValueOrDefault(name), HostName = () => "here.at.home",
        };

        ResolverSettings settings = ResolverSettings.Parse("search x\noptions ndots:1 timeout:4 rotate", files);

        Assert.Equal("a.b.mine. a.b.yours. a.b.", string.Join(' ', settings.Candidates("a.b")));
        Assert.Equal(TimeSpan.FromSeconds(4), settings.Timeout);
        Assert.True(settings.Rotates);
        Assert.True(settings.IsIPv4Only);
        environment.Clear();
        Assert.Equal(
            "a.b. a.b.at.home.", string.Join(' ', ResolverSettings.Parse("", files).Candidates("a.b")));
    }

    [Theory]
    [InlineData("options timeout:0", 1)]
    [InlineData("options timeout:99", 30)]
    [InlineData("options timeout", 30)]
    [InlineData("options attempts:3", null)]
    public void The_time_limit_stays_within_what_the_C_library_takes(string text, int? seconds) =>
        Assert.Equal(seconds, (int?)Parse(text).Timeout?.TotalSeconds);

    [Theory]
    [InlineData("db.prod", "10.0.0.1:7 [fd00::1]:7 10.0.0.2:7")]
    [InlineData("DB.Prod", "10.0.0.1:7 [fd00::1]:7 10.0.0.2:7")]
    [InlineData("db.prod.", "10.0.0.1:7 [fd00::1]:7 10.0.0.2:7")]
    [InlineData("db", "10.0.0.1:7")]
    [InlineData("b.prod", "")]
    [InlineData("10.0.0.1", "")]
    [InlineData("gone.prod", "")]
    public void Every_line_that_names_a_host_gives_an_address(string name, string expected)
    {
        string[] lines =
        [
            "", "# 10.9.9.9 db.prod", "10.0.0.1\tdb.prod  db # the first", "fd00::1 x DB.PROD\r", "nonsense db.prod",
            "10.0.0.1 db.prod", "  10.0.0.2 db.prod", "10.0.0.3 db.prod.example #db.prod", "10.0.0.4 # gone.prod",
        ];

        string path = Path.GetTempFileName();
        File.WriteAllLines(path, lines);

        Assert.Equal(expected, string.Join(' ', HostsFile.Find(path, name, 7)));
        File.Delete(path);
    }

    [Fact]
    public void A_file_of_hosts_that_cannot_be_read_names_nobody()
    {
        Assert.Empty(HostsFile.Find("/nonexistent", "db", 7));
        Assert.Empty(HostsFile.Find("/", "db", 7));
    }

    private static ResolverSettings Parse(string text) => ResolverSettings.Parse(
        text, new ResolverFiles { Variable = _ => null, HostName = () => "here" });
}
