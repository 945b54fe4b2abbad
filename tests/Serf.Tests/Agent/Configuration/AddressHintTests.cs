using Serf.Agent.Configuration;
using Xunit;

namespace Serf.Tests.Agent.Configuration;

public sealed class AddressHintTests
{
    [Theory]
    [InlineData("10.0.0.1 ", "10.0.0.1")]
    [InlineData("*:7946", "0.0.0.0:7946")]
    [InlineData("7946", "0.0.0.0:7946")]
    [InlineData("10.0.0.1/24", "10.0.0.1")]
    [InlineData("tcp://10.0.0.1:7946", "10.0.0.1:7946")]
    [InlineData("::1", "[::1]")]
    [InlineData("10.0.0.1", null)]
    [InlineData("a,b", null)]
    [InlineData("10.0.0.1:99999", null)]
    [InlineData("", null)]
    public void An_address_in_another_form_is_put_right(string text, string? expected) =>
        Assert.Equal(expected, AddressHint.Of(text));

    [Theory]
    [InlineData("10.0.0.1", "10.0.0.1:7373")]
    [InlineData("7373", "127.0.0.1:7373")]
    [InlineData("::1", "[::1]:7373")]
    [InlineData("/run/serf.sock", "unix:///run/serf.sock")]
    [InlineData("http://127.0.0.1:7373/", "127.0.0.1:7373")]
    [InlineData("127.0.0.1:7373", null)]
    [InlineData("unix:///missing/serf.sock", null)]
    [InlineData("unix://", null)]
    [InlineData(" unix:///run/serf.sock", "unix:///run/serf.sock")]
    [InlineData("tcp:///run/serf.sock", null)]
    [InlineData("http://:7373", null)]
    [InlineData(" :7373", null)]
    [InlineData("*:7373", null)]
    [InlineData("*", null)]
    [InlineData("0.0.0.0", null)]
    [InlineData("::", null)]
    [InlineData("", null)]
    public void A_control_port_has_a_port_or_is_a_file(string text, string? expected) =>
        Assert.Equal(expected, AddressHint.Of(text, "7373"));
}
