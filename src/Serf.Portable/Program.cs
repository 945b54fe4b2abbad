using System;
using System.IO;
using Serf.Cli;
using Serf.Formats.Json;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Platform;

namespace Serf;

/// <summary>Runs one command of the portable client.</summary>
internal static class Program
{
    private static int Main(string[] arguments)
    {
        NativeImports.Restrict();
        bool isTerminal = Libc.IsTerminal(DescriptorStream.StandardOutput);
        if (isTerminal && OperatingSystem.IsWindows())
        {
            Kernel32.EnableEscapeCodes();
        }

        using DescriptorWriter output = new(DescriptorStream.StandardOutput)
        {
            Filter = isTerminal ? JsonWriter.EscapeControls : null,
        };
        using DescriptorWriter error = new(DescriptorStream.StandardError);
        using DescriptorStream input = new(DescriptorStream.StandardInput);
        CliContext context = new()
        {
            Input = input,
            InputDescriptor = DescriptorStream.StandardInput,
            Output = output,
            Error = error,
            IsTerminal = isTerminal,
            IsErrorTerminal = Libc.IsTerminal(DescriptorStream.StandardError),
            IsErrorApart = null,
            Environment = Variable,
        };
        return CommandTable.Run(arguments, context, ClientCommands.With(LinuxCommand.Entries()));
    }

    // Windows has other names for these.
    private static string? Variable(string name) => Environment.GetEnvironmentVariable(name) ?? name switch
    {
        "HOME" => Environment.GetEnvironmentVariable("USERPROFILE"),
        "TMPDIR" => Path.TrimEndingDirectorySeparator(Path.GetTempPath()),
        _ => null,
    };
}
