using System;
using System.Globalization;
using System.IO;
using System.Runtime.InteropServices;
using System.Text;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Platform;

namespace Serf.Linux.Runtime;

/// <summary>
/// The terminal on stdout, taken over by a program that draws full screens. Keys are read immediately and not
/// echoed, Ctrl-C included.
/// </summary>
internal sealed class Terminal : IDisposable
{
    private const string Device = "/dev/tty";
    private const int LineSizeMax = 4096;

    // The output of `stty size`; null after the window has changed.
    private static volatile string? _sizeText;
    private static PosixSignalRegistration? _resize;

    private readonly bool _hasKeys = !Console.IsInputRedirected;

    /// <summary>Takes over the keyboard, if there is one.</summary>
    public Terminal() => Take();

    /// <summary>The number of rows and columns, or a default size if it is unknown.</summary>
    public static (int Rows, int Columns) Size => Measure() is ( > 0, > 0) size ? size : (24, 80);

    /// <summary>Whether the process has a controlling terminal.</summary>
    public static bool HasControlling()
    {
        if (OperatingSystem.IsWindows())
        {
            return !Console.IsInputRedirected || !Console.IsErrorRedirected;
        }

        using FileStream? terminal = Open();
        return terminal is not null;
    }

    /// <summary>Undoes what a prompt for a secret has left behind.</summary>
    public static void RestoreEcho()
    {
        if (OperatingSystem.IsWindows())
        {
            Kernel32.RestoreEcho();
        }
        else
        {
            _ = Shell.Run($"trap '' TTOU; stty echo <{Device}");
        }
    }

    /// <summary>Asks on the terminal, and reads a line without echo. Ctrl-C ends the line.</summary>
    /// <returns>Null if there is no terminal. Empty after Ctrl-C.</returns>
    public static byte[]? AskSecret(string question) =>
        OperatingSystem.IsWindows() ? AskConsole(question) : AskDevice(question);

    /// <summary>Takes over the keyboard again, after a shell has had it.</summary>
    public void Take()
    {
        if (_hasKeys)
        {
            Console.TreatControlCAsInput = true;
        }
    }

    /// <summary>Waits for a key.</summary>
    /// <returns>What a terminal sends for it; empty if none was pressed.</returns>
    public string ReadKeys(int milliseconds)
    {
        if (!_hasKeys || !Console.KeyAvailable)
        {
            Thread.Sleep(milliseconds);
            return "";
        }

        ConsoleKeyInfo key = Console.ReadKey(intercept: true);
        return key.Key switch
        {
            ConsoleKey.UpArrow => "\e[A",
            ConsoleKey.DownArrow => "\e[B",
            ConsoleKey.Home => "\e[H",
            ConsoleKey.End => "\e[F",
            ConsoleKey.PageUp => "\e[5~",
            ConsoleKey.PageDown => "\e[6~",
            _ => key.KeyChar.ToString(),
        };
    }

    /// <summary>Releases the keyboard.</summary>
    public void Dispose()
    {
        if (_hasKeys)
        {
            Console.TreatControlCAsInput = false;
        }
    }

    private static (int Rows, int Columns) Measure()
    {
        if (Console.IsOutputRedirected)
        {
            return default;
        }

        if (OperatingSystem.IsWindows())
        {
            return (Console.WindowHeight, Console.WindowWidth);
        }

        // The runtime's console would switch the cursor keys to other codes, and leave them so.
        _resize ??= PosixSignalRegistration.Create(PosixSignal.SIGWINCH, static _ => _sizeText = null);
        string text = _sizeText ??= Shell.Run($"stty size <{Device}") ?? "";
        return text.Split(' ') is [string first, string second]
            && int.TryParse(first, CultureInfo.InvariantCulture, out int rows)
            && int.TryParse(second, CultureInfo.InvariantCulture, out int columns)
                ? (rows, columns)
                : default;
    }

    private static FileStream? Open()
    {
        try
        {
            return new FileStream(Device, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite, bufferSize: 0);
        }
        catch (Exception exception) when (SystemError.IsIn(exception))
        {
            return null;
        }
    }

    // The runtime's console reads only stdin, and leaves the echo off until the program ends.
    private static byte[]? AskDevice(string question)
    {
        using FileStream? terminal = Open();
        string script = $"exec <{Device}; stty -g && stty icanon -isig -echo eol '^C'";
        if (terminal is null || Shell.Run(script) is not { } before)
        {
            return null;
        }

        Span<byte> line = stackalloc byte[LineSizeMax];
        terminal.Write(Encoding.UTF8.GetBytes(question));
        _ = SystemError.Read(terminal, line, out int size);
        _ = Shell.Run($"stty \"$1\" <{Device}", before.Trim());
        terminal.Write("\n"u8);
        byte[] answer = line[..size] is [.., (byte)'\n'] ? line[..(size - 1)].ToArray() : [];
        line.Clear();
        return answer;
    }

    private static byte[]? AskConsole(string question)
    {
        if (Console.IsInputRedirected)
        {
            return null;
        }

        using Terminal terminal = new();
        _ = Libc.WriteAll(DescriptorStream.StandardError, Encoding.UTF8.GetBytes(question), out _);
        StringBuilder line = new();
        char key;
        while ((key = Console.ReadKey(intercept: true).KeyChar) is not ('\r' or '\x03'))
        {
            if (key == '\b')
            {
                line.Length = Math.Max(line.Length - 1, 0);
            }
            else if (key != '\0')
            {
                line.Append(key);
            }
        }

        _ = Libc.WriteAll(DescriptorStream.StandardError, "\n"u8, out _);
        return key == '\r' ? Encoding.UTF8.GetBytes(line.ToString()) : [];
    }
}
