using System;
using System.IO;
using System.Net.Sockets;
using System.Threading;
using System.Threading.Tasks;
using Serf.Net.Connections;
using Serf.Platform;

namespace Serf.Net.Sockets;

/// <summary>A connection over pipes, which it owns. Pipes have no timeouts, so other threads wait for them.</summary>
internal sealed class PipeConnection : IConnection
{
    // Longer than ssh needs to notice a silent link, which it reports with a better message.
    private const int SendMilliseconds = 60_000;

    private readonly PipeReader _reader;
    private readonly Stream _output;
    private readonly Lock _lock = new();
    private readonly TaskCompletionSource _shutdown = new();

    // The end of the last write. The writes, and then the closing, follow each other.
    private Task _written = Task.CompletedTask;

    public PipeConnection(Stream input, Stream output)
    {
        (_reader, _output) = (new PipeReader(input), output);
        Descriptor = OpenFiles.Add(new OpenFile(input, "") { Reader = _reader });
    }

    public int Descriptor { get; }

    public bool IsClosedByPeer => _reader.IsAtEnd;

    public bool Poll(TimeSpan timeout) => _reader.Poll(timeout);

    public int Receive(Span<byte> buffer)
    {
        _ = _reader.Read(buffer, out int count);
        return count;
    }

    public void Send(ReadOnlySpan<byte> bytes)
    {
        byte[] copy = bytes.ToArray();
        Task write = Append(() =>
        {
            _output.Write(copy);

            // Windows buffers the pipe to a child.
            _output.Flush();
        });
        if (Task.WaitAny([write, _shutdown.Task], SendMilliseconds) < 0)
        {
            throw new SocketException((int)SocketError.TimedOut);
        }

        if (!write.IsCompletedSuccessfully)
        {
            throw new SocketException((int)SocketError.Shutdown);
        }
    }

    public void Shutdown()
    {
        if (_shutdown.TrySetResult())
        {
            _ = Append(_output.Dispose);
            _reader.Close();
        }
    }

    public void Dispose()
    {
        Shutdown();
        _ = OpenFiles.Remove(Descriptor);
    }

    private Task Append(Action step)
    {
        lock (_lock)
        {
            _written = _written.ContinueWith(_ => step(), TaskScheduler.Default);
            return _written;
        }
    }
}
