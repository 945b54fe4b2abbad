using Serf.Platform;

namespace Serf.Linux.Interop;

/// <summary>File descriptors that are kept as numbers.</summary>
internal static class Descriptors
{
    /// <summary>A second descriptor of the same file, which works while the first is open.</summary>
    public static int Duplicate(int descriptor) => OpenFiles.Add(OpenFiles.Find(descriptor)! with { IsOwn = false });

    /// <summary>Closes the descriptor and sets it to -1, unless it is negative already.</summary>
    public static void Close(ref int descriptor)
    {
        if (descriptor >= 0)
        {
            _ = Libc.CloseDescriptor(descriptor);
            descriptor = -1;
        }
    }
}
