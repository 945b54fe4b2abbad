using System;
using System.Globalization;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading.Tasks;
using Microsoft.Win32.SafeHandles;
using Serf.Compare.Posix;

namespace Serf.Compare.Links;

/// <summary>A network namespace in a <see cref="LimitedNetwork"/>. A process keeps it alive.</summary>
internal sealed class LinkedHost(int number) : IDisposable
{
    public const string Link = "node";

    private readonly ChildProcess _holder = ChildProcess.Start(["unshare", "-n", "sleep", "infinity"], "/dev/null");

    public int Number => number;

    /// <summary>The process by which <c>ip</c> names the namespace.</summary>
    public int Id => _holder.Id;

    public string Address => $"{LimitedNetwork.Subnet}.{number + 1}";

    /// <summary>A command prefix that runs a program on this host.</summary>
    public string[] Inside => ["nsenter", "-t", $"{Id}", "-n"];

    public bool Exists => new FileInfo(Space).LinkTarget != new FileInfo("/proc/self/ns/net").LinkTarget;

    /// <summary>The bytes that the host has sent over its link, with all headers.</summary>
    public long SentSize => long.Parse(
        File.ReadLines($"/proc/{Id}/net/dev").Select(line => line.Split([' ', ':'], StringSplitOptions.RemoveEmptyEntries))
            .Single(fields => fields[0] == Link)[9],
        CultureInfo.InvariantCulture);

    private string Space => $"/proc/{Id}/ns/net";

    /// <summary>A socket belongs to the namespace of the thread that creates it, so that thread ends afterwards.</summary>
    public Socket NewSocket() => Task.Factory.StartNew(
        () =>
        {
            using SafeFileHandle space = File.OpenHandle(Space);
            return Libc.SetNamespace((int)space.DangerousGetHandle(), 0) == 0
                ? new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true }
                : throw new InvalidOperationException($"Cannot enter {Space}.");
        },
        TaskCreationOptions.LongRunning).GetAwaiter().GetResult();

    /// <summary>Connects to a port on the host's loopback, which has no limit, as soon as a program listens there.</summary>
    public Socket Connect(int port)
    {
        Socket socket = null!;
        LimitedNetwork.Await($"port {port} of {Address} opens", () =>
        {
            socket = NewSocket();
            try
            {
                socket.Connect(IPAddress.Loopback, port);
                return true;
            }
            catch (SocketException)
            {
                socket.Dispose();
                return false;
            }
        });
        return socket;
    }

    /// <param name="words">The program and its arguments.</param>
    /// <param name="outputPath">The file for standard output and standard error.</param>
    public ChildProcess Start(string[] words, string outputPath) => ChildProcess.Start([.. Inside, .. words], outputPath);

    public void Dispose() => _holder.Dispose();
}
