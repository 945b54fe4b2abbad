using System;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Linux.Runtime;

/// <summary>
/// Reports the state of the agent to a service manager, as <c>sd_notify(3)</c> does: datagrams with lines of
/// <c>NAME=value</c> to the socket of <c>NOTIFY_SOCKET</c>. That is a path or, after an <c>@</c>, an abstract
/// name. Any thread.
/// </summary>
internal sealed unsafe class ServiceNotifier
{
    // struct sockaddr_un: two bytes for the family, and the name.
    private const int FamilySize = 2;
    private const int NameSizeMax = 107;
    private const int SendSeconds = 1;

    /// <summary>How often <see cref="ExtendTimeout"/> is repeated during a long start.</summary>
    public static readonly TimeSpan ExtensionPeriod = TimeSpan.FromSeconds(5);

    private readonly byte[] _address;
    private readonly ILog _log;
    private int _isReported;

    private ServiceNotifier(byte[] address, ILog log)
    {
        _address = address;
        _log = log;
    }

    /// <summary>
    /// The manager restarts the agent after this time without a <see cref="Ping"/>. Zero turns it off.
    /// </summary>
    public TimeSpan WatchdogPeriod { get; private init; }

    /// <param name="environment">Returns the value of a variable, or null.</param>
    /// <param name="log">Receives one line if the manager cannot be reached.</param>
    /// <returns>Null if there is no service manager, or if its socket is of an unknown kind.</returns>
    public static ServiceNotifier? FromEnvironment(Func<string, string?> environment, ILog log)
    {
        byte[] name = ByteText.ToBytes(environment("NOTIFY_SOCKET") ?? "");
        bool isAbstract = name is [(byte)'@', _, ..];
        if ((!isAbstract && name is not [(byte)'/', _, ..]) || name.Length > NameSizeMax)
        {
            return null;
        }

        // An abstract name starts with its NUL byte; a path ends with it.
        byte[] address = new byte[FamilySize + name.Length + (isAbstract ? 0 : 1)];
        address[0] = Libc.AddressFamilyUnix;
        name.CopyTo(address, FamilySize);
        address[FamilySize] = isAbstract ? (byte)0 : address[FamilySize];
        return new ServiceNotifier(address, log) { WatchdogPeriod = PeriodOf(environment) };
    }

    /// <summary>Reports that the agent is ready, after its start or a reload.</summary>
    public void Ready(string status) => Send("READY=1\nSTATUS=" + Line(status));

    public void Status(string status) => Send("STATUS=" + Line(status));

    /// <param name="now">The time of <c>CLOCK_MONOTONIC</c>, by which the manager distinguishes
    /// reloads.</param>
    public void Reloading(Instant now) => Send($"RELOADING=1\nMONOTONIC_USEC={now.Nanoseconds / 1000}");

    public void Stopping(string status) => Send("STOPPING=1\nSTATUS=" + Line(status));

    /// <summary>
    /// Allows the start to take 25 seconds more. That is five periods, because a busy machine may delay the
    /// next call.
    /// </summary>
    public void ExtendTimeout() => Send("EXTEND_TIMEOUT_USEC=25000000");

    /// <summary>Resets the watchdog. The datagram is lost if the manager does not read.</summary>
    public void Ping() => Send("WATCHDOG=1"u8, Libc.SendDontWait);

    private static TimeSpan PeriodOf(Func<string, string?> environment)
    {
        bool isOther = environment("WATCHDOG_PID") is { Length: > 0 } process
            && process != Environment.ProcessId.ToString(CultureInfo.InvariantCulture);
        bool isNumber = ulong.TryParse(
            environment("WATCHDOG_USEC"), NumberStyles.None, CultureInfo.InvariantCulture,
            out ulong microseconds);
        return isNumber && !isOther && microseconds <= long.MaxValue / TimeSpan.TicksPerMicrosecond
            ? TimeSpan.FromTicks((long)microseconds * TimeSpan.TicksPerMicrosecond)
            : TimeSpan.Zero;
    }

    // The name of a node may contain newlines, and each would begin another field.
    private static string Line(string text) => text.ReplaceLineEndings(" ");

    private void Send(string text) => Send(Encoding.UTF8.GetBytes(text), 0);

    private void Send(ReadOnlySpan<byte> text, int flags)
    {
        int error = SendOrErrno(text, flags | Libc.SendNoSignal);
        if (error is not (0 or Libc.ErrorTryAgain) && Interlocked.Exchange(ref _isReported, 1) == 0)
        {
            _log.Write(
                LogLevel.Warn,
                "agent: cannot notify the service manager: " + Errno.Text(error));
        }
    }

    private int SendOrErrno(ReadOnlySpan<byte> text, int flags)
    {
        // A new socket for each datagram, because there are few.
        const int Type = Libc.SocketDatagram | Libc.OpenCloseOnExec;
        using SafeFileHandle socket = new(Libc.OpenSocket(Libc.AddressFamilyUnix, Type, 0), ownsHandle: true);
        if (socket.IsInvalid)
        {
            return Marshal.GetLastPInvokeError();
        }

        // The agent must not hang together with the manager.
        ReadOnlySpan<long> limit = [SendSeconds, 0];
        _ = Libc.SetSocketOption(
            socket, Libc.SocketLevel, Libc.SocketSendTimeout, MemoryMarshal.AsBytes(limit));
        fixed (byte* bytes = text, address = _address)
        {
            return Libc.SendTo(socket, bytes, text.Length, flags, address, _address.Length) < 0
                ? Marshal.GetLastPInvokeError()
                : 0;
        }
    }
}
