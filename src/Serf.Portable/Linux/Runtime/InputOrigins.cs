using System;

namespace Serf.Linux.Runtime;

/// <summary>Without <c>/proc</c>, only the user can say for whom stdin was made.</summary>
internal static class InputOrigins
{
    public static InputOrigin Of(WaitingInput _) => InputOrigin.Unknown;

    public static bool IsOnCommandLine(WaitingInput _) => false;

    public static InputOrigin Of(WaitingInput input, out TimeSpan age)
    {
        age = TimeSpan.Zero;
        return Of(input);
    }
}
