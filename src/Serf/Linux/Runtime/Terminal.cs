using System;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Linux.Runtime;

/// <summary>
/// The terminal on stdout, taken over by a program that draws full screens. Keys are read immediately and not
/// echoed, Ctrl-C included: as a signal it could come between any two steps.
/// </summary>
internal sealed unsafe partial class Terminal : IDisposable
{
    private const int Input = DescriptorStream.StandardInput;
    private const int Now = 0;

    // struct termios: four words of flags, of which the last one has these.
    private const int SettingsSize = 64;
    private const int LocalFlags = 3;
    private const uint KeySignals = 1;
    private const uint LineMode = 2;
    private const uint Echo = 8;

    // Offsets in bytes of c_cc[VINTR] and c_cc[VEOL], and the longest line that the kernel collects.
    private const int InterruptKey = 17;
    private const int LineEndKey = 28;
    private const int LineSizeMax = 4096;

    private const nuint AskSize = 0x5413;

    private readonly uint[] _settings = new uint[SettingsSize / sizeof(uint)];
    private readonly bool _hasKeys;
    private bool _isInputOver;

    /// <summary>Takes over the keyboard, if there is one.</summary>
    public Terminal()
    {
        fixed (uint* settings = _settings)
        {
            _hasKeys = GetSettings(Input, settings) == 0;
        }

        Take();
    }

    /// <summary>The number of rows and columns, or a default size if it is unknown.</summary>
    public static (int Rows, int Columns) Size
    {
        get
        {
            ushort* size = stackalloc ushort[4];
            return Control(DescriptorStream.StandardOutput, AskSize, size) == 0 && size[0] > 0 && size[1] > 0
                ? (size[0], size[1])
                : (24, 80);
        }
    }

    /// <summary>Whether the process has a controlling terminal.</summary>
    public static bool HasControlling()
    {
        int terminal = Libc.OpenFile("/dev/tty", Libc.OpenNonBlocking);
        bool isOpen = terminal >= 0;
        Descriptors.Close(ref terminal);
        return isOpen;
    }

    /// <summary>
    /// Asks on the controlling terminal, whatever stdin is, and reads a line without echo. Ctrl-C ends the
    /// line and does not raise a signal, so that the echo is always restored.
    /// </summary>
    /// <returns>Null if there is no terminal. Empty after Ctrl-C or Ctrl-D.</returns>
    public static byte[]? AskSecret(string question)
    {
        int terminal = Libc.OpenFile("/dev/tty", Libc.OpenReadWrite);
        uint* before = stackalloc uint[SettingsSize / sizeof(uint)];
        uint* silent = stackalloc uint[SettingsSize / sizeof(uint)];
        if (terminal < 0 || GetSettings(terminal, before) != 0 || GetSettings(terminal, silent) != 0)
        {
            Descriptors.Close(ref terminal);
            return null;
        }

        silent[LocalFlags] = (silent[LocalFlags] | LineMode) & ~(KeySignals | Echo);
        ((byte*)silent)[LineEndKey] = ((byte*)silent)[InterruptKey];
        Span<byte> line = stackalloc byte[LineSizeMax];
        _ = SetSettings(terminal, Now, silent);
        _ = Libc.WriteAll(terminal, Encoding.UTF8.GetBytes(question), out _);
        _ = Libc.Read(terminal, line, out int size);
        _ = SetSettings(terminal, Now, before);
        _ = Libc.WriteAll(terminal, "\n"u8, out _);
        Descriptors.Close(ref terminal);
        byte[] answer = line[..size] is [.., (byte)'\n'] ? line[..(size - 1)].ToArray() : [];
        line.Clear();
        return answer;
    }

    /// <summary>Takes over the keyboard again, after a shell has had it.</summary>
    public void Take()
    {
        uint[] taken = [.. _settings];
        taken[LocalFlags] &= ~(KeySignals | LineMode | Echo);
        fixed (uint* settings = taken)
        {
            _ = _hasKeys ? SetSettings(Input, Now, settings) : 0;
        }
    }

    /// <summary>Waits for keys.</summary>
    /// <returns>Empty if none was pressed.</returns>
    public string ReadKeys(int milliseconds)
    {
        const int SizeMax = 1024;
        PollEntry entry = new() { Descriptor = _hasKeys && !_isInputOver ? Input : -1, Events = Libc.PollIn };
        if (Libc.Poll(&entry, 1, milliseconds) <= 0)
        {
            return "";
        }

        byte* keys = stackalloc byte[SizeMax];
        int size = (int)Libc.ReadDescriptor(Input, keys, SizeMax);
        _isInputOver = size == 0;
        return Encoding.UTF8.GetString(keys, Math.Max(size, 0));
    }

    /// <summary>Releases the keyboard.</summary>
    public void Dispose()
    {
        fixed (uint* settings = _settings)
        {
            _ = _hasKeys ? SetSettings(Input, Now, settings) : 0;
        }
    }

    [LibraryImport("libc", EntryPoint = "tcgetattr")]
    private static partial int GetSettings(int descriptor, uint* settings);

    [LibraryImport("libc", EntryPoint = "tcsetattr")]
    private static partial int SetSettings(int descriptor, int when, uint* settings);

    [LibraryImport("libc", EntryPoint = "ioctl")]
    private static partial int Control(int descriptor, nuint request, ushort* size);
}
