using System;
using System.Runtime.InteropServices;
using Serf.Linux.Portable;

namespace Serf.Linux.Interop;

/// <summary><c>struct timespec</c>: a time span for the kernel.</summary>
[StructLayout(LayoutKind.Sequential)]
internal struct KernelTime
{
    public long Seconds;
    public long Nanoseconds;

    public static KernelTime Of(long nanoseconds) =>
        new() { Seconds = nanoseconds / 1_000_000_000, Nanoseconds = nanoseconds % 1_000_000_000 };
}

// Processes, memory, pipes and waiting for descriptors.
internal static unsafe partial class Libc
{
    public const int ErrorInterrupted = 4;
    public const int ErrorTryAgain = 11;
    public const int ErrorInvalid = 22;
    public const int ErrorTooManyFiles = 24;
    public const int ErrorNoCall = 38;
    public const int ErrorNotSupported = 95;
    public const int ErrorFamily = 97;
    public const int ErrorRefused = 111;
    public const int ErrorInProgress = 115;

    public const int OpenReadWrite = 2;
    public const int OpenNonBlocking = 0x800;
    public const int OpenCloseOnExec = 0x80000;

    public const short PollIn = 1;
    public const short PollOut = 4;
    public const short PollError = 8;

    public const int WaitNoHang = 1;
    public const int WaitOwnChildren = 0x20000000;
    public const int WaitAnyProcess = -1;

    public const int DescriptorSetStatusFlags = 4;
    public const int DescriptorSetFlags = 2;
    public const int DescriptorDuplicateCloseOnExec = 1030;

    public const short SpawnSetGroup = 2;
    public const short SpawnSetSession = 0x80;
    public const short SpawnSetSignalDefault = 4;
    public const short SpawnSetSignalMask = 8;

    public const int AdviceNotNeeded = 4;

    private const int DescriptorGetFlags = 1;
    private const int GetSubreaper = 37;
    private const int BootClock = 7;
    private const nuint GetUnreadCount = 0x541b;
    private const nuint GetUnsentCount = 0x5411;
    private const int WaitForProcess = 1;
    private const int WaitExited = 4;
    private const int WaitAndLeave = 0x1000000;

    // siginfo_t has 32 ints, and this one is the process ID.
    private const int SignalInfoSize = 32;
    private const int SignalInfoProcess = 4;

    // The number is the same on every architecture. Older C libraries have no function for the call.
    private const int PidfdOpenNumber = 434;

    /// <summary>
    /// Opens a pipe to wake up a thread that polls: bytes written to one end make the other readable.
    /// Neither of them blocks.
    /// </summary>
    /// <returns>0, or the error number. Both descriptors are -1 then.</returns>
    public static int OpenWakeup(out int readEnd, out int writeEnd)
    {
        int error = Descriptors.CreatePipe(out readEnd, out writeEnd);
        if (error == 0)
        {
            Descriptors.SetNonBlocking(readEnd);
            Descriptors.SetNonBlocking(writeEnd);
        }

        return error;
    }

    // RLIMIT_NOFILE
    private const int OpenFiles = 7;

    /// <summary>How many descriptors the process may have open; null if that is not known.</summary>
    public static ulong? DescriptorLimit()
    {
        ulong* softAndHard = stackalloc ulong[2];
        return GetLimit(OpenFiles, softAndHard) == 0 ? softAndHard[0] : null;
    }

    /// <summary>Allows at least so many open descriptors, as far as the hard limit permits.</summary>
    public static void RaiseDescriptorLimit(ulong count)
    {
        ulong* softAndHard = stackalloc ulong[2];
        if (GetLimit(OpenFiles, softAndHard) == 0 && softAndHard[0] < count)
        {
            softAndHard[0] = Math.Min(count, softAndHard[1]);
            _ = SetLimit(OpenFiles, softAndHard);
        }
    }

    /// <summary>Whether a call failed because the kernel does not have it, or a sandbox forbids it.</summary>
    public static bool IsCallMissing(int error) => error is ErrorNoCall or ErrorNotPermitted;

    /// <summary>Opens a descriptor that is readable when the process has ended, or returns -1.</summary>
    public static int PidfdOpen(int process) => (int)SystemCall(PidfdOpenNumber, process, 0);

    /// <summary>
    /// Opens standard input, output and error if the parent has closed them. Otherwise a socket would reuse
    /// one of their numbers, and the text for the terminal would be written into it. Call this before
    /// anything else is opened.
    /// </summary>
    public static void FillStandardDescriptors()
    {
        for (int descriptor = 0; descriptor <= DescriptorStream.StandardError; descriptor++)
        {
            // Without devices, as in an empty root, another descriptor takes the place.
            if (DescriptorControl(descriptor, DescriptorGetFlags, 0) < 0
                && OpenFile("/dev/null", OpenReadWrite) < 0)
            {
                _ = EpollCreate(OpenCloseOnExec);
            }
        }
    }

    /// <summary>Whether orphaned descendants become children of this process.</summary>
    public static bool IsSubreaper()
    {
        int isSet = 0;
        return ControlProcess(GetSubreaper, (nint)(&isSet)) == 0 && isSet != 0;
    }

    /// <summary>The time since the machine's start, including time in suspend.</summary>
    public static TimeSpan TimeSinceBoot()
    {
        KernelTime time = default;
        return ReadClock(BootClock, &time) == 0
            ? TimeSpan.FromSeconds(time.Seconds + (time.Nanoseconds / 1e9))
            : TimeSpan.Zero;
    }

    /// <summary>The bytes in a pipe that nobody has read yet. Either end of the pipe will do.</summary>
    public static int CountUnread(int descriptor)
    {
        int count = 0;
        return DeviceControl(descriptor, GetUnreadCount, &count) == 0 ? count : 0;
    }

    /// <summary>The bytes that a socket's send buffer holds, with the kernel's overhead.</summary>
    public static int CountUnsent(int descriptor)
    {
        int count = 0;
        return DeviceControl(descriptor, GetUnsentCount, &count) == 0 ? count : 0;
    }

    /// <summary>Whether a child has ended. It can still be waited for.</summary>
    public static bool HasEnded(int process)
    {
        int* information = stackalloc int[SignalInfoSize];
        information[SignalInfoProcess] = 0;
        int result = WaitProcessAndLeave(
            WaitForProcess, process, information, WaitExited | WaitNoHang | WaitAndLeave);

        // An error means that there is no such child.
        return result != 0 || information[SignalInfoProcess] == process;
    }

    /// <summary>Ends the process immediately, even while other threads run.</summary>
    [LibraryImport("libc", EntryPoint = "_exit")]
    public static partial void EndProcess(int status);

    [LibraryImport("libc", EntryPoint = "clock_gettime")]
    private static partial int ReadClock(int clock, KernelTime* time);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int DeviceControl(int descriptor, nuint request, int* value);

    [LibraryImport("libc", EntryPoint = "kill", SetLastError = true)]
    public static partial int SendSignal(int process, int signal);

    /// <returns>-1 if there is no such process.</returns>
    [LibraryImport("libc", EntryPoint = "getsid")]
    public static partial int SessionOf(int process);

    /// <returns>-1 if there is no such process.</returns>
    [LibraryImport("libc", EntryPoint = "getpgid")]
    public static partial int GroupOf(int process);

    [LibraryImport("libc", EntryPoint = "pipe2", SetLastError = true)]
    public static partial int Pipe2(int* descriptors, int flags);

    [LibraryImport("libc", EntryPoint = "fcntl", SetLastError = true)]
    public static partial int DescriptorControl(int descriptor, int command, nint argument);

    [LibraryImport("libc", EntryPoint = "close", SetLastError = true)]
    public static partial int CloseDescriptor(int descriptor);

    [LibraryImport("libc", EntryPoint = "read", SetLastError = true)]
    public static partial nint ReadDescriptor(int descriptor, byte* buffer, nint size);

    [LibraryImport("libc", EntryPoint = "write", SetLastError = true)]
    public static partial nint WriteDescriptor(int descriptor, byte* buffer, nint size);

    [LibraryImport("libc", EntryPoint = "poll", SetLastError = true)]
    public static partial int Poll(PollEntry* entries, nuint count, int timeoutMilliseconds);

    [LibraryImport("libc", EntryPoint = "ppoll", SetLastError = true)]
    public static partial int Poll(PollEntry* entries, nuint count, KernelTime* timeout, void* signals);

    /// <param name="start">The start of a page.</param>
    [LibraryImport("libc", EntryPoint = "madvise")]
    public static partial int Advise(void* start, nuint size, int advice);

    [LibraryImport("libc", EntryPoint = "getrlimit")]
    private static partial int GetLimit(int resource, ulong* limits);

    [LibraryImport("libc", EntryPoint = "setrlimit")]
    private static partial int SetLimit(int resource, ulong* limits);

    [LibraryImport("libc", EntryPoint = "waitpid", SetLastError = true)]
    public static partial int WaitProcess(int process, int* status, int options);

    [LibraryImport("libc", EntryPoint = "posix_spawnp")]
    public static partial int PosixSpawn(
        int* process, byte* path, byte* fileActions, byte* attributes, byte** arguments, byte** environment);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_init")]
    public static partial int SpawnAttributesInit(byte* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_destroy")]
    public static partial int SpawnAttributesDestroy(byte* attributes);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setflags")]
    public static partial int SpawnAttributesSetFlags(byte* attributes, short flags);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigdefault")]
    public static partial int SpawnAttributesSetSignalDefault(byte* attributes, byte* set);

    [LibraryImport("libc", EntryPoint = "posix_spawnattr_setsigmask")]
    public static partial int SpawnAttributesSetSignalMask(byte* attributes, byte* set);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_init")]
    public static partial int SpawnFileActionsInit(byte* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_destroy")]
    public static partial int SpawnFileActionsDestroy(byte* actions);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_adddup2")]
    public static partial int SpawnFileActionsAddDuplicate(byte* actions, int from, int to);

    [LibraryImport("libc", EntryPoint = "posix_spawn_file_actions_addchdir_np")]
    public static partial int SpawnFileActionsAddDirectory(byte* actions, byte* path);

    // LibraryImport cannot import the variable itself. The runtime's own library, which every program
    // contains, returns its value.
    [LibraryImport("libSystem.Native", EntryPoint = "SystemNative_GetEnviron")]
    public static partial byte** GetEnvironment();

    [LibraryImport("libSystem.Native", EntryPoint = "SystemNative_FreeEnviron")]
    public static partial void FreeEnvironment(byte** environment);

    [LibraryImport("libc", EntryPoint = "prctl", SetLastError = true)]
    private static partial int ControlProcess(int option, nint argument);

    [LibraryImport("libc", EntryPoint = "waitid", SetLastError = true)]
    private static partial int WaitProcessAndLeave(int kind, int process, int* information, int options);

    [LibraryImport("libc", EntryPoint = "syscall", SetLastError = true)]
    private static partial nint SystemCall(nint number, nint first, nint second);
}
