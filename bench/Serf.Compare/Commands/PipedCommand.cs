using System;
using System.Diagnostics;
using System.IO;
using Serf.Compare.Agents;
using Serf.Compare.Posix;

namespace Serf.Compare.Commands;

/// <summary>A client whose stdout is a pipe that is read only on demand. Its stderr goes to a file.</summary>
internal sealed unsafe class PipedCommand : IDisposable
{
    private readonly string _errorPath = Path.Combine(Node.OutputFolder, "stderr");
    private readonly long _start = Stopwatch.GetTimestamp();
    private readonly int _pipe;

    public PipedCommand(string[] words)
    {
        int* ends = stackalloc int[2];
        _ = Libc.Pipe(ends, Libc.OpenCloseOnExec);
        _pipe = ends[0];
        Process = ChildProcess.Start(["sh", "-c", """exec "$@" 2>"$0" """, _errorPath, .. words], ends[1]);
        _ = Libc.Close(ends[1]);
    }

    public ChildProcess Process { get; }

    public TimeSpan Elapsed => Stopwatch.GetElapsedTime(_start);

    public bool IsAtEnd { get; private set; }

    public string Errors => File.ReadAllText(_errorPath);

    /// <returns>The bytes read; 0 at the end, and if none have come for a moment.</returns>
    public int Read(Span<byte> buffer)
    {
        CheckTime();
        PollEntry entry = new() { Descriptor = _pipe, Wanted = Libc.PollIn };
        if (Libc.Poll(&entry, 1, 100) <= 0)
        {
            return 0;
        }

        fixed (byte* start = buffer)
        {
            int count = (int)Libc.Read(_pipe, start, (nuint)buffer.Length);
            IsAtEnd = count == 0;
            return Math.Max(count, 0);
        }
    }

    /// <returns>The exit code.</returns>
    public int Await()
    {
        while (!Process.Look())
        {
            CheckTime();
            _ = Libc.SleepMicroseconds(100);
        }

        return Process.ExitCode;
    }

    public void Dispose()
    {
        Process.Dispose();
        _ = Libc.Close(_pipe);
    }

    private void CheckTime()
    {
        if (Elapsed > CommandCluster.Limit)
        {
            throw new TimeoutException($"The client has not ended: {CommandCluster.EndOf(Errors)}");
        }
    }
}
