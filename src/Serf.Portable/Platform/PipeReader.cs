using System;
using System.IO;
using System.Threading;

namespace Serf.Platform;

/// <summary>
/// Reads a pipe or a terminal on another thread, so that a wait can have a timeout and can be ended. It reads only when
/// it is asked to, because stdin may be meant for another program.
/// </summary>
internal sealed class PipeReader(Stream source)
{
    // Guards all fields, and is pulsed at each change.
    private readonly object _gate = new();
    private readonly byte[] _buffer = new byte[64 * 1024];
    private Memory<byte> _unread;
    private Thread? _thread;
    private bool _isWanted;
    private bool _isClosed;
    private int _error;

    /// <summary>The source has ended or failed.</summary>
    public bool IsAtEnd { get; private set; }

    /// <summary>Waits until <see cref="Read"/> would not block.</summary>
    /// <returns>False if the time has passed.</returns>
    public bool Poll(TimeSpan timeout)
    {
        lock (_gate)
        {
            if (!IsReadable())
            {
                Ask();
                _ = Monitor.Wait(_gate, timeout);
            }

            return IsReadable();
        }
    }

    /// <param name="count">0 at the end, and after an error.</param>
    /// <returns>0, or the error number.</returns>
    public int Read(Span<byte> destination, out int count)
    {
        lock (_gate)
        {
            while (!IsReadable())
            {
                Ask();
                _ = Monitor.Wait(_gate);
            }

            count = Math.Min(destination.Length, _unread.Length);
            _unread.Span[..count].CopyTo(destination);
            _unread = _unread[count..];
            return _error;
        }
    }

    /// <summary>Ends all waits. The source is closed as soon as no read is under way.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            Monitor.PulseAll(_gate);
        }
    }

    private bool IsReadable() => !_unread.IsEmpty || IsAtEnd || _isClosed;

    private void Ask()
    {
        if (!_isWanted)
        {
            _isWanted = true;
            Monitor.PulseAll(_gate);
        }

        if (_thread is null)
        {
            _thread = new Thread(Serve) { IsBackground = true };
            _thread.Start();
        }
    }

    private void Serve()
    {
        while (AwaitRequest())
        {
            int error = SystemError.Read(source, _buffer, out int count);
            lock (_gate)
            {
                (_unread, _error, IsAtEnd, _isWanted) = (_buffer.AsMemory(0, count), error, count == 0, false);
                Monitor.PulseAll(_gate);
            }
        }

        source.Dispose();
    }

    private bool AwaitRequest()
    {
        lock (_gate)
        {
            while (!_isWanted && !_isClosed)
            {
                _ = Monitor.Wait(_gate);
            }

            return !_isClosed;
        }
    }
}
