using System.Runtime.InteropServices;

namespace Serf.Linux.Portable;

/// <summary><c>struct pollfd</c>: one descriptor to wait for.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct PollEntry
{
    /// <summary>The kernel ignores a negative one.</summary>
    public int Descriptor;
    public short Events;
    public short Returned;
}
