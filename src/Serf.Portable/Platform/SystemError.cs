using System;
using System.IO;
using System.Threading;

namespace Serf.Platform;

/// <summary>The system's own error numbers, which the runtime hides in exceptions.</summary>
internal static class SystemError
{
    public const int NotFound = 2;

    private const int TryAgainMilliseconds = 10;

    public static int Exists { get; } = OperatingSystem.IsWindows() ? 80 : 17;

    public static int BadDescriptor { get; } = OperatingSystem.IsWindows() ? 6 : 9;

    public static int Denied { get; } = OperatingSystem.IsWindows() ? 5 : 13;

    public static int IsDirectory { get; } = OperatingSystem.IsWindows() ? Denied : 21;

    private static int Invalid { get; } = OperatingSystem.IsWindows() ? 87 : 22;

    private static int TryAgain { get; } = OperatingSystem.IsMacOS() ? 35 : 11;

    /// <summary>Whether a write has failed because the pipe has no reader.</summary>
    public static bool IsBrokenPipe(int error) =>
        OperatingSystem.IsWindows() ? error is 109 or 232 or 233 : error == 32;

    /// <summary>Whether the runtime throws this for a call that the system has refused.</summary>
    public static bool IsIn(Exception exception) => exception
        is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException
        or ObjectDisposedException;

    public static int Of(Exception exception) => exception switch
    {
        FileNotFoundException or DirectoryNotFoundException => NotFound,
        UnauthorizedAccessException => Denied,
        IOException when OperatingSystem.IsWindows() => exception.HResult & 0xFFFF,
        IOException { HResult: > 0 } => exception.HResult,
        _ => Invalid,
    };

    /// <summary>Waits for bytes, also if the caller has left its pipe non-blocking.</summary>
    /// <param name="count">0 at the end, and after an error.</param>
    /// <returns>0, or the error number.</returns>
    public static int Read(Stream stream, Span<byte> buffer, out int count)
    {
        while (true)
        {
            try
            {
                count = stream.Read(buffer);
                return 0;
            }
            catch (IOException exception) when (exception.HResult == TryAgain)
            {
                Thread.Sleep(TryAgainMilliseconds);
            }
            catch (Exception exception) when (IsIn(exception))
            {
                count = 0;
                return Of(exception);
            }
        }
    }
}
