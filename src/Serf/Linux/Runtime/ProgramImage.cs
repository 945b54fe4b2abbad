using System;
using System.Buffers.Text;
using System.Runtime.CompilerServices;
using Serf.Linux.Interop;

namespace Serf.Linux.Runtime;

/// <summary>
/// Unmaps the pages of the program's file. The start touches much code once, and the kernel maps the
/// pages around each place. They would count as resident memory for good, so the agent unmaps them after its
/// start. A page that is needed again comes back from the page cache within microseconds.
/// </summary>
internal static unsafe class ProgramImage
{
    // The kernel returns a page at a time, and the longest line has a path and the fields before it.
    private const int BufferSize = 8192;

    /// <summary>
    /// Unmaps every clean page. It does not allocate, because it runs after a garbage collection. It does
    /// nothing under the JIT, or if /proc is missing.
    /// </summary>
    public static void Release()
    {
        int file = RuntimeFeature.IsDynamicCodeSupported ? -1 : Libc.OpenFile("/proc/self/smaps", 0);
        byte* buffer = stackalloc byte[BufferSize];
        CleanMapping mapping = default;
        int held = 0;
        nint size;
        while (file >= 0 && (size = Libc.ReadDescriptor(file, buffer + held, BufferSize - held)) > 0)
        {
            Span<byte> text = new(buffer, held + (int)size);
            int end;
            while ((end = text.IndexOf((byte)'\n')) >= 0)
            {
                if (mapping.Read(text[..end]))
                {
                    _ = Libc.Advise((void*)mapping.Start, (nuint)mapping.Size, Libc.AdviceNotNeeded);
                }

                text = text[(end + 1)..];
            }

            held = text.Length;
            text.CopyTo(new Span<byte>(buffer, held));
        }

        Descriptors.Close(ref file);
    }
}

/// <summary>
/// Finds clean mappings in the lines of <c>/proc/self/smaps</c>: read-only parts of files without changed
/// pages. The loader patches some pages when the program starts, and those changes must not be lost.
/// </summary>
internal struct CleanMapping
{
    private bool _isCandidate;

    public nint Start { get; private set; }

    public nint Size { get; private set; }

    /// <param name="line">Without its newline.</param>
    /// <returns>True if the line completes the data of a clean mapping.</returns>
    public bool Read(ReadOnlySpan<byte> line)
    {
        if (TryReadHead(line))
        {
            return false;
        }

        // A changed page is anonymous, and after it was swapped out it counts as swap only.
        bool isSwap = line.StartsWith("Swap:"u8);
        if (isSwap || line.StartsWith("Anonymous:"u8))
        {
            ReadOnlySpan<byte> size = line[(line.IndexOf((byte)':') + 1)..];
            _isCandidate &= size.Trim((byte)' ').SequenceEqual("0 kB"u8);
        }

        // The swap line comes after the other one.
        bool isClean = isSwap && _isCandidate;
        _isCandidate &= !isSwap;
        return isClean;
    }

    // 00400000-00c5e000 r-xp 00000000 08:01 1234   /usr/local/bin/serf
    private bool TryReadHead(ReadOnlySpan<byte> line)
    {
        if (!Utf8Parser.TryParse(line, out long start, out int startSize, 'x')
            || startSize >= line.Length
            || line[startSize] != '-'
            || !Utf8Parser.TryParse(line[(startSize + 1)..], out long end, out int endSize, 'x'))
        {
            return false;
        }

        ReadOnlySpan<byte> rest = line[(startSize + 1 + endSize)..];
        bool isWritable = rest.Length < 3 || rest[2] == 'w';
        Start = (nint)start;
        Size = (nint)(end - start);
        _isCandidate = !isWritable && rest.IndexOf(" /"u8) >= 0;
        return true;
    }
}
