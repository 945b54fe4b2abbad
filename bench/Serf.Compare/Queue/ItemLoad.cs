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
    protected const int TextSize = Parcel.Size / 3 * 4;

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

    /// <summary>Sends all items as fast as they are accepted.</summary>
    /// <returns>The time until the last one has started, or the limit has passed.</returns>
    public TimeSpan SendAll(TimeSpan limit)
    {
        long start = Stopwatch.GetTimestamp();
        for (int next = 0; Tally.ArrivedCount < Tally.EventCount && Stopwatch.GetElapsedTime(start) < limit;)
        {
            for (; next < Tally.EventCount && CanSend; next++)
            {
                Tally.Sent(next, Stopwatch.GetTimestamp());
                Add(next);
            }

            Flush();

            // Once a millisecond. Otherwise this program would wake up for each item.
            _ = Libc.Poll(null, 0, 1);
            Wait(0);
        }

        return Stopwatch.GetElapsedTime(start);
    }

    /// <exception cref="InvalidOperationException">A job has not started, or has started twice.</exception>
    public void RequireOnce()
    {
        if (Tally.ArrivedCount < Tally.EventCount || Tally.RepeatedCount > 0)
        {
            throw new InvalidOperationException(
                $"{Tally.ArrivedCount} of {Tally.EventCount} jobs have started, {Tally.RepeatedCount} of them again.");
        }
    }

    public override void Dispose() => _pipe.Dispose();

    protected abstract void Add(int number);

    protected abstract void Flush();

    protected abstract void ReadReplies();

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
            if (Parcel.NumberIn(line[..parcelSize], ItemMark) is >= 0 and int number)
            {
                Tally.Arrived(0, number, now);
            }
        }
    }
}
