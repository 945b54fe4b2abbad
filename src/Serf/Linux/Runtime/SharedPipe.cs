using System;
using Serf.Linux.Interop;

namespace Serf.Linux.Runtime;

/// <summary>Gets the bytes of a pipe, and leaves them there for the caller that shares it.</summary>
internal static class SharedPipe
{
    // The most that Linux grants a user by default.
    private const int SizeMax = 1 << 20;

    // Nothing wakes a reader when its pipe becomes full.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(50);

    /// <summary>Lets the writer of a longer input finish although nobody reads.</summary>
    public static void Grow(WaitingInput input) => Libc.GrowPipe(input.Descriptor, SizeMax);

    /// <summary>Waits until the writer has finished, or cannot go on unless somebody reads.</summary>
    public static InputState AwaitWriter(WaitingInput input)
    {
        while (true)
        {
            InputState state = input.StateAfter(_interval);
            if (state is InputState.None or InputState.Complete || (state == InputState.Unfinished && !HasRoom(input)))
            {
                return state;
            }
        }
    }

    /// <returns>The read end of a pipe with the same bytes, for the caller to close; negative on failure.</returns>
    public static int Copy(WaitingInput input)
    {
        if (Descriptors.CreatePipe(out int readEnd, out int writeEnd) == 0
            && Libc.CopyPipe(input.Descriptor, writeEnd) != Libc.CountUnread(input.Descriptor))
        {
            Descriptors.Close(ref readEnd);
        }

        Descriptors.Close(ref writeEnd);
        return readEnd;
    }

    // A pipe counts pages, which need not be full, and only its write end tells. A copy has the same pages.
    private static unsafe bool HasRoom(WaitingInput input)
    {
        _ = Descriptors.CreatePipe(out int readEnd, out int writeEnd);
        PollEntry entry = new() { Descriptor = writeEnd, Events = Libc.PollOut };
        bool hasRoom = Libc.CopyPipe(input.Descriptor, writeEnd) > 0 && Libc.Poll(&entry, 1, 0) > 0;
        Descriptors.Close(ref readEnd);
        Descriptors.Close(ref writeEnd);
        return hasRoom;
    }
}
