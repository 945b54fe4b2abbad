using System.Runtime.InteropServices;

namespace Serf.Linux.Portable;

/// <summary>The error numbers of the C library.</summary>
internal static class Errno
{
    /// <summary>The text of the C library, starting in lowercase, as in HashiCorp Serf.</summary>
    public static string Text(int error)
    {
        string text = Marshal.GetPInvokeErrorMessage(error);
        return text.Length == 0 ? text : char.ToLowerInvariant(text[0]) + text[1..];
    }
}
