using System;
using System.Buffers.Text;
using System.Diagnostics;
using System.IO;
using Microsoft.Win32.SafeHandles;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>
/// Sends numbered items to a work queue, and counts their starts. Each worker writes the <see cref="Parcel"/> of its
/// item to one named pipe, as a line in Base64.
/// </summary>
/// <param name="pipePath">The named pipe.</param>
internal abstract unsafe class ItemLoad(string pipePath) : CountedLoad(1)
{
    private const int TextSize = Parcel.Size / 3 * 4;

    private readonly SafeFileHandle _pipe =
        File.OpenHandle(pipePath, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    // A pipe keeps short writes whole, so a read gets whole lines.
    private readonly byte[] _input = new byte[(TextSize + 1) * 800];

    /// <summary>Its first byte is no UTF-8, so agents give each payload to their workers in Base64.</summary>
    protected uint ItemMark => Mark | 0xFF000000;

    /// <summary>The connection over which items are sent.</summary>
    protected abstract int Descriptor { get; }

    protected abstract bool CanSend { get; }

    public override void Send(int number)
    {
        Tally.Sent(number, Stopwatch.GetTimestamp());
        Add(number);
        Flush();
    }

    public override void Dispose() => _pipe.Dispose();

    protected abstract void Add(int number);

    protected abstract void Flush();

    protected abstract void ReadReplies();

    protected override void Refill(ref int next)
    {
        for (; next < Tally.EventCount && CanSend; next++)
        {
            Tally.Sent(next, Stopwatch.GetTimestamp());
            Add(next);
        }

        Flush();
    }

    protected override void Wait(int milliseconds)
    {
        PollEntry* entries = stackalloc PollEntry[2];
        entries[0] = new PollEntry { Descriptor = (int)_pipe.DangerousGetHandle(), Wanted = Libc.PollIn };
        entries[1] = new PollEntry { Descriptor = Descriptor, Wanted = Libc.PollIn };
        _ = Libc.Poll(entries, 2, milliseconds);
        if (entries[0].Ready != 0)
        {
            ReadStarts(entries[0].Descriptor);
        }

        if (entries[1].Ready != 0)
        {
            ReadReplies();
        }
    }

    private void ReadStarts(int pipe)
    {
        int size;
        fixed (byte* input = _input)
        {
            size = (int)Libc.Read(pipe, input, (nuint)_input.Length);
        }

        long now = Stopwatch.GetTimestamp();
        for (int start = 0; start < size; start += TextSize + 1)
        {
            Span<byte> line = _input.AsSpan(start, TextSize);
            _ = Base64.DecodeFromUtf8InPlace(line, out int parcelSize);
            Tally.Arrived(0, Parcel.NumberIn(line[..parcelSize], ItemMark), now);
        }
    }
}
