using System;
using System.IO;
using System.Text;
using Serf.Agent.Addressing;
using Serf.Agent.Configuration;
using Serf.Agent.Lifecycle;
using Serf.Agent.Logging;
using Serf.Net.Addresses;
using Serf.Primitives;
using Xunit;

namespace Serf.Tests.Agent.Lifecycle;

public sealed class AgentBannerTests
{
    [Fact]
    public void The_block_is_that_of_the_original_byte_for_byte() => Assert.Equal(
        "                      Node name: 'n1'\n"
        + "                      Bind addr: '127.0.0.101:21101'\n"
        + "                       RPC addr: '127.0.0.101:21201'\n"
        + "                      Encrypted: false\n"
        + "                       Snapshot: false\n"
        + "                        Profile: lan\n"
        + "    Message Compression Enabled: true\n",
        Printed("127.0.0.101:21101", "", isEncrypted: false, "-node=n1", "-rpc-addr=127.0.0.101:21201"));

    [Fact]
    public void An_advertise_address_has_a_line_that_stands_out() => Assert.Equal(
        "                      Node name: 'n1'\n"
        + "                      Bind addr: '[::1]:0'\n"
        + "    Advertise addr: '10.0.0.1:7946'\n"
        + "                       RPC addr: ':7373'\n"
        + "                      Encrypted: true\n"
        + "                       Snapshot: true\n"
        + "                        Profile: wan\n"
        + "    Message Compression Enabled: false\n"
        + "                   mDNS cluster: tst\n",
        Printed(
            "[::1]:0", "10.0.0.1:7946", isEncrypted: true, "-node=n1", "-rpc-addr=:7373", "-snapshot=s",
            "-profile=wan", "-disable-compression", "-discover=tst"));

    private static string Printed(string bind, string advertise, bool isEncrypted, params string[] flags)
    {
        AgentOptions options = AgentOptions.Load(Arguments.Of(flags), new(() => "h", _ => true));
        AgentNetwork network = new(Parse(bind), advertise.Length == 0 ? default : Parse(advertise), null);
        MemoryStream stream = new();
        using (ConsoleWriter console = new(stream))
        {
            AgentBanner.Lines(options, network, isEncrypted).ForEach(console.Information);
            Assert.True(console.Flush(TimeSpan.FromSeconds(30)));
        }

        return Encoding.UTF8.GetString(stream.ToArray());
    }

    private static NodeAddress Parse(string text)
    {
        Assert.Null(BindAddress.Parse(text, out NodeAddress address));
        return address;
    }
}
