using System;
using System.Net.Sockets;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Cli;

/// <summary>A write to an agent that has gone is an error with a message, not a death by SIGPIPE.</summary>
public sealed class ClosedConnectionTests : BlackboxTest
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    [Theory]
    [InlineData("members")]
    [InlineData("info")]
    [InlineData("monitor")]
    [InlineData("event", "deploy")]
    [InlineData("query", "load")]
    [InlineData("tags", "-set=a=b")]
    public void A_command_reports_it(params string[] words)
    {
        using Socket listener = new(AddressFamily.Unix, SocketType.Stream, ProtocolType.Unspecified);
        listener.Bind(new UnixDomainSocketEndPoint(PathOf("rpc")));
        listener.Listen();
        SerfProcess command =
            Keep(new SerfProcess(Binaries.Ours, [words[0], $"-rpc-addr=unix://{PathOf("rpc")}", .. words[1..]]));
        Assert.True(listener.Poll(_patience, SelectMode.SelectRead), command.Describe());

        using (Socket connection = listener.Accept())
        {
            Assert.True(connection.Receive(new byte[1024]) > 0);

            // The request that follows the handshake fails with EPIPE.
            connection.Shutdown(SocketShutdown.Receive);
            connection.Send([0x82, 0xa3, .. "Seq"u8, 1, 0xa5, .. "Error"u8, 0xa0]);
        }

        Assert.Equal(1, command.WaitForExit(_patience));
        Assert.Contains("client closed", command.Output + command.Error, StringComparison.Ordinal);
    }
}
