using System;
using System.Collections.Generic;
using System.Net.Sockets;
using Serf.Agent.Configuration;
using Serf.Host;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Agent.Logging;

/// <summary>
/// Copies log lines to the system's syslog (docs/protocol/agent.md#syslog). A thread sends lines from a
/// bounded queue, so that a stopped daemon never stops gossip. Errors are ignored, as in the original. Any
/// thread.
/// </summary>
internal sealed class SyslogWriter : IDisposable
{
    /// <summary>Lines of the log waiting for syslog.</summary>
    private const int LineCountMax = 1024;

    /// <summary>One record to syslog, far above what daemons accept.</summary>
    private const int RecordSizeMax = 64 * 1024;

    /// <summary>Sockets of syslog daemons, the most common one first.</summary>
    public static readonly IReadOnlyList<string> Paths = ["/dev/log", "/var/run/syslog", "/var/run/log"];

    private const string Program = "serf";
    private const int WriteMillisecondsMax = 20;
    private const int CloseMillisecondsMax = 500;
    private const int StackSize = 128 * 1024;

    private readonly WorkerThread<string> _records;
    private readonly IReadOnlyList<string> _paths;
    private readonly int _facility;
    private readonly Func<DateTime> _localTime;

    // Used by the thread only.
    private Socket? _socket;

    /// <param name="paths">Sockets to try: first all of them with datagrams, then all with streams.</param>
    /// <param name="localTime">Returns the time for records; null for the system's clock.</param>
    /// <exception cref="SerfException">See <see cref="StartStep.Syslog"/>.</exception>
    public SyslogWriter(string facility, IReadOnlyList<string> paths, Func<DateTime>? localTime = null)
    {
        _facility = SyslogFacility.Parse(facility);
        _socket = Connect(paths) ?? throw new SerfException("Unix syslog delivery error");
        _paths = paths;
        _localTime = localTime ?? (static () => DateTime.Now);
        _records = new WorkerThread<string>("syslog", Send) { CountMax = LineCountMax, StackSize = StackSize };
        _records.Start();
    }

    /// <summary>Never blocks. Lines that do not fit the queue are lost.</summary>
    /// <param name="text">The text after the level.</param>
    public void Write(LogLevel level, string text) =>
        _records.Add(Record(_facility, level, _localTime(), text));

    /// <summary>Sends the waiting lines, with a short timeout, and ends the thread.</summary>
    public void Dispose() => _ = _records.Stop(TimeSpan.FromMilliseconds(CloseMillisecondsMax));

    /// <summary><c>&lt;133&gt;Nov  1 01:02:03 serf[1234]: TEXT</c> and a newline.</summary>
    internal static string Record(int facility, LogLevel level, DateTime time, string text)
    {
        // 7 is the number of debugging lines, and 3 that of errors.
        int severity = 7 - (int)level;
        string shown = text.Length > RecordSizeMax ? text[..RecordSizeMax] : text;
        string end = shown.EndsWith('\n') ? "" : "\n";
        return $"<{(8 * facility) + severity}>{time:MMM} {time.Day,2} {time:HH:mm:ss} "
            + $"{Program}[{Environment.ProcessId}]: {shown}{end}";
    }

    private static Socket? Connect(IReadOnlyList<string> paths)
    {
        foreach (SocketType type in (ReadOnlySpan<SocketType>)[SocketType.Dgram, SocketType.Stream])
        {
            foreach (string path in paths)
            {
                Socket? socket = null;
                try
                {
                    socket = new Socket(AddressFamily.Unix, type, ProtocolType.Unspecified)
                    {
                        SendTimeout = WriteMillisecondsMax,
                    };
                    socket.Connect(new UnixDomainSocketEndPoint(path));
                    return socket;
                }
                catch (SocketException)
                {
                    socket?.Dispose();
                }
            }
        }

        return null;
    }

    private Instant Send(List<string> records)
    {
        foreach (string record in records)
        {
            byte[] bytes = ByteText.ToBytes(record);
            if (!TrySend(bytes))
            {
                _socket?.Dispose();
                _socket = Connect(_paths);
                _ = TrySend(bytes);
            }
        }

        if (_records.IsLastBatch)
        {
            _socket?.Dispose();
        }

        return Instant.Never;
    }

    private bool TrySend(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return _socket?.Send(bytes) == bytes.Length;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}

/// <summary>The facilities of syslog.</summary>
internal static class SyslogFacility
{
    private const int FirstLocal = 16;

    private static readonly string[] _names =
    [
        "KERN", "USER", "MAIL", "DAEMON", "AUTH", "SYSLOG", "LPR", "NEWS", "UUCP", "CRON", "AUTHPRIV", "FTP",
    ];

    /// <param name="name">In upper or lower case.</param>
    /// <exception cref="SerfException">See <see cref="StartStep.Syslog"/>.</exception>
    public static int Parse(string name)
    {
        string upper = name.ToUpperInvariant();
        int number = upper is ['L', 'O', 'C', 'A', 'L', >= '0' and <= '7']
            ? FirstLocal + upper[^1] - '0'
            : Array.IndexOf(_names, upper);
        return number >= 0 ? number : throw new SerfException("invalid syslog facility: " + upper);
    }
}
