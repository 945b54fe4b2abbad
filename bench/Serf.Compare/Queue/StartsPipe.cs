using System;
using System.Buffers.Text;
using System.Diagnostics;
using System.IO;
using Microsoft.Win32.SafeHandles;
using Serf.Compare.Posix;
using Serf.Compare.Rpc;

namespace Serf.Compare.Queue;

/// <summary>
/// The named pipe to which each worker writes the <see cref="Parcel"/> at the start of its item, as a line in Base64.
/// </summary>
internal sealed unsafe class StartsPipe(string path) : IDisposable
{
    private const int TextSize = Parcel.Size / 3 * 4;

    private readonly SafeFileHandle _pipe =
        File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);

    // A pipe keeps short writes whole, so a read gets whole lines.
    private readonly byte[] _input = new byte[(TextSize + 1) * 800];

    public int Descriptor => (int)_pipe.DangerousGetHandle();

    /// <summary>Its first byte is no UTF-8, so agents give each payload to their workers in Base64.</summary>
    public static uint ItemMarkOf(uint mark) => mark | 0xFF000000;

    public bool HasInputWithin(int milliseconds)
    {
        PollEntry entry = new() { Descriptor = Descriptor, Wanted = Libc.PollIn };
        return Libc.Poll(&entry, 1, milliseconds) > 0;
    }

    /// <summary>Waits for input, and counts the starts in it.</summary>
    public void Read(Tally tally, uint itemMark)
    {
        int size;
        fixed (byte* input = _input)
        {
            size = (int)Libc.Read(Descriptor, input, (nuint)_input.Length);
        }

        long now = Stopwatch.GetTimestamp();
        for (int start = 0; start < size; start += TextSize + 1)
        {
            Span<byte> line = _input.AsSpan(start, TextSize);
            _ = Base64.DecodeFromUtf8InPlace(line, out int parcelSize);
            tally.Arrived(0, Parcel.NumberIn(line[..parcelSize], itemMark), now);
        }
    }

    public void Dispose() => _pipe.Dispose();
}
