using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Platform;

/// <summary>
/// <c>SocketWakeups</c> relies on how the runtime uses <c>epoll</c>. If a new runtime changes that, only this test notices.
/// </summary>
public sealed partial class SocketWakeupTests : BlackboxTest
{
    private const uint Room = 4;
    private const uint EdgeTriggered = 0x80000000;

    [Fact]
    public void A_sent_packet_does_not_wake_the_socket_thread_of_the_runtime()
    {
        Agent first = Start("n1");
        Start("n2", $"-join={first.Address}");
        string process = $"/proc/{first.Process.Id}";
        string[] inodes =
        [
            .. File.ReadLines($"{process}/net/udp").Skip(1)
                .Select(static line => line.Split(' ', StringSplitOptions.RemoveEmptyEntries)[9])
                .Select(static inode => $"{ulong.Parse(inode, CultureInfo.InvariantCulture):x}"),
        ];

        // The runtime itself always asks for room, and the agent only while the socket is full.
        Eventually.True(
            "the runtime's entry for the gossip socket is narrowed",
            TimeSpan.FromMinutes(1),
            () => EventsOf(process, inodes) is [uint events] && (events & Room) == 0);
    }

    /// <returns>What the edge-triggered lists of the process wait for on these sockets.</returns>
    private static uint[] EventsOf(string process, string[] inodes) =>
    [
        .. Directory.GetFiles($"{process}/fdinfo")
            .SelectMany(static path => Entry().Matches(TextOf(path)))
            .Where(entry => inodes.Contains(entry.Groups["inode"].Value))
            .Select(static entry => Convert.ToUInt32(entry.Groups["events"].Value, 16))
            .Where(static events => (events & EdgeTriggered) != 0),
    ];

    private static string TextOf(string path)
    {
        try
        {
            return File.ReadAllText(path);
        }
        catch (IOException)
        {
            // The descriptor was closed meanwhile.
            return "";
        }
    }

    [GeneratedRegex(@"tfd: .* events: +(?<events>\w+) .* ino:(?<inode>\w+)")]
    private static partial Regex Entry();
}
