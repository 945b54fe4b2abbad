using System.Runtime.InteropServices;

namespace Serf.Linux.Interop;

/// <summary>Pipes, and other file descriptors that are kept as numbers.</summary>
internal static unsafe class Descriptors
{
    /// <summary>Creates a pipe that no child inherits. After an error both ends are -1.</summary>
    /// <returns>0, or the error number.</returns>
    public static int CreatePipe(out int readEnd, out int writeEnd)
    {
        int* ends = stackalloc int[2];
        if (Libc.Pipe2(ends, Libc.OpenCloseOnExec) != 0)
        {
            readEnd = writeEnd = -1;
            return Marshal.GetLastPInvokeError();
        }

        readEnd = AboveStandard(ends[0]);
        writeEnd = AboveStandard(ends[1]);
        if (readEnd >= 0 && writeEnd >= 0)
        {
            return 0;
        }

        Close(ref readEnd);
        Close(ref writeEnd);
        return Libc.ErrorTooManyFiles;
    }

    /// <summary>Creates two connected sockets that no child inherits. After an error both are -1.</summary>
    /// <returns>0, or the error number.</returns>
    public static int CreateSocketPair(out int one, out int other)
    {
        int* ends = stackalloc int[2];
        bool isOpen =
            Libc.OpenSocketPair(Libc.AddressFamilyUnix, Libc.SocketStream | Libc.OpenCloseOnExec, 0, ends) == 0;
        (one, other) = isOpen ? (ends[0], ends[1]) : (-1, -1);
        return isOpen ? 0 : Marshal.GetLastPInvokeError();
    }

    /// <summary>A second descriptor of the same file, which no child inherits.</summary>
    public static int Duplicate(int descriptor) =>
        Libc.DescriptorControl(descriptor, Libc.DescriptorDuplicateCloseOnExec, 0);

    public static void SetNonBlocking(int descriptor) =>
        _ = Libc.DescriptorControl(descriptor, Libc.DescriptorSetStatusFlags, Libc.OpenNonBlocking);

    /// <summary>Closes the descriptor and sets it to -1, unless it is negative already.</summary>
    public static void Close(ref int descriptor)
    {
        if (descriptor >= 0)
        {
            _ = Libc.CloseDescriptor(descriptor);
            descriptor = -1;
        }
    }

    // If a standard descriptor was closed when the agent started, a new pipe reuses its number. The child's
    // own standard descriptors would replace it.
    private static int AboveStandard(int descriptor)
    {
        if (descriptor > 2)
        {
            return descriptor;
        }

        int moved = Libc.DescriptorControl(descriptor, Libc.DescriptorDuplicateCloseOnExec, 3);
        _ = Libc.CloseDescriptor(descriptor);
        return moved;
    }
}
