using System;
using System.Diagnostics;
using System.IO;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Agents;

/// <summary>A running NATS server: the yardstick of a central broker.</summary>
internal sealed class NatsServer : IDisposable
{
    /// <summary>The remark on a measurement without the server.</summary>
    public const string Missing = "NATS is left out: Debian's package nats-server is not installed";

    private const string Program = "/usr/sbin/nats-server";
    private const string Address = "127.20.0.1";

    private static readonly Lazy<string> _copy = new(() => MemoryCopies.Of(Program, "nats"));
    private static readonly byte[] _ip = [127, 20, 0, 1];
    private static readonly TimeSpan _startLimit = TimeSpan.FromSeconds(20);

    private readonly ChildProcess _process;

    private NatsServer(ChildProcess process) => _process = process;

    public static string Endpoint => $"{Address}:{Node.RpcPort}";

    public TimeSpan ProcessorTime => _process.ProcessorTime;

    /// <param name="flags">More flags for the server.</param>
    /// <returns>Null if the server is not installed.</returns>
    public static NatsServer? TryStart(params string[] flags) => File.Exists(Program)
        ? new NatsServer(ChildProcess.Start(
            [_copy.Value, "-a", Address, "-p", $"{Node.RpcPort}", .. flags], "/dev/null"))
        : null;

    public NatsConnection Open()
    {
        long start = Stopwatch.GetTimestamp();
        while (true)
        {
            if (LoopbackSocket.TryConnect(_ip, Node.RpcPort) is { } socket)
            {
                return new NatsConnection(socket);
            }

            if (_process.Look() || Stopwatch.GetElapsedTime(start) > _startLimit)
            {
                throw new TimeoutException("The NATS server does not answer.");
            }

            _ = Libc.SleepMicroseconds(2000);
        }
    }

    public void Dispose() => _process.Dispose();
}
