using System;

namespace Serf.Linux.Runtime;

/// <summary>Only Linux can resize a pipe, or copy it without consuming it.</summary>
internal static class SharedPipe
{
    public static void Grow(WaitingInput _)
    {
    }

    public static InputState AwaitWriter(WaitingInput input) => input.StateAfter(TimeSpan.Zero);

    public static int Copy(WaitingInput _) => -1;
}
