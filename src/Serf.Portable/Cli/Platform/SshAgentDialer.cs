using System;
using System.IO;
using System.IO.Pipes;
using Serf.Cli.Signing;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives;

namespace Serf.Cli.Platform;

/// <summary>Reaches the ssh agent of this system. On Windows, that listens at a named pipe.</summary>
internal static class SshAgentDialer
{
    private const string PipePrefix = @"\\.\pipe\";
    private const string OpenSshPipe = "openssh-ssh-agent";

    // The runtime also waits for a pipe that does not exist.
    private const int ConnectMilliseconds = 2000;

    /// <inheritdoc cref="SshAgentSocket.Connect"/>
    public static IConnection Connect(CliContext context)
    {
        if (!OperatingSystem.IsWindows())
        {
            return SshAgentSocket.Connect(context);
        }

        // Git Bash names an imitation of a socket, which only its own programs can use.
        string given = context.Environment("SSH_AUTH_SOCK")?.Replace('/', '\\') ?? "";
        bool isPipe = given.Length > PipePrefix.Length
            && given.StartsWith(PipePrefix, StringComparison.OrdinalIgnoreCase);
        string name = isPipe ? given[PipePrefix.Length..] : OpenSshPipe;

        // On a synchronous handle, a read that waits would block all writes.
        NamedPipeClientStream pipe = new(".", name, PipeDirection.InOut, PipeOptions.Asynchronous);
        try
        {
            pipe.Connect(ConnectMilliseconds);
            return new PipeConnection(pipe, pipe);
        }
        catch (Exception exception) when (exception is IOException or TimeoutException or UnauthorizedAccessException)
        {
            pipe.Dispose();
            throw new SerfException(
                $"no ssh agent at {PipePrefix}{name}; start the service ssh-agent, and load your key with ssh-add");
        }
    }
}
