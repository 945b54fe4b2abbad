using System;
using System.IO;
using System.Net.Sockets;
using System.Threading;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Linux.Processes;
using Serf.Net.Connections;
using Serf.Net.Sockets;
using Serf.Primitives.Text;

namespace Serf.Agent.Commands;

/// <summary><c>serf dial-stdio</c>: the server's end of an <c>ssh://</c> address; see docs/protocol/ssh.md.</summary>
internal sealed class DialStdioCommand(FlagSet flags) : Command(flags)
{
    private const int BufferSize = 64 * 1024;

    private const string NoAgent = "; no agent runs on that server. If it is new or was reset, run 'serf init' or "
        + "'serf join TOKEN' there, or name another member with -rpc-addr";

    public override string Help => """
        Usage: serf dial-stdio [SOCKET]

          Connects stdin and stdout to the agent on this machine. Other commands start
          it through ssh if their -rpc-addr is ssh://HOST. Without SOCKET, it finds the
          agent as they do. If it may not open the socket, it tries "sudo -n".

        Options:

          -help                     Show this help. Default: false.

        Examples:

          Allow a key nothing but Serf's commands:

          $ echo "restrict,command=\"serf dial-stdio\" $KEY" >> ~/.ssh/authorized_keys

          Check that a server's agent is reachable:

          $ ssh web1 serf dial-stdio < /dev/null
        """;

    protected override string FirstArgument => "the socket";

    protected override int Run(CliContext context)
    {
        string? given = Flags.Arguments switch
        {
            [] => ClientCommand.AddressVariable(context) is { } set && !SshAddress.HasScheme(set) ? set : null,
            [['/', ..] path] => "unix://" + path,
            _ => throw Misuse("The only argument is the absolute path of a socket."),
        };
        string found = "";
        try
        {
            using Socket socket = given is null
                ? ClientCommand.NewSearch(context).Connect(Dial, context.Error, NoAgent)
                : Dial(given);
            Relay(socket, found, context.Error);
            return 0;
        }
        catch (RpcClientException exception) when (exception.IsDenied && Libc.OwnUser() != 0)
        {
            return RunAsRoot(context, given is null ? [] : [UnixEndPoint.WithoutScheme(given)]);
        }
        catch (RpcClientException exception)
        {
            context.Error.Write(exception.Message + "\n");
            return exception.IsAway && !exception.IsDenied ? StdioGreeting.AwayStatus : 1;
        }

        Socket Dial(string address) => AgentDialer.Connect(found = address);
    }

    private static void Relay(Socket socket, string address, TextWriter errors)
    {
        int error = Libc.WriteAll(DescriptorStream.StandardOutput, StdioGreeting.Of(address), out _);
        int agent = (int)socket.Handle;
        new Thread(() => PassRequests(socket, errors)) { IsBackground = true }.Start();
        byte[] buffer = new byte[BufferSize];
        while (error == 0 && Libc.Read(agent, buffer, out int count) == 0 && count > 0)
        {
            error = Libc.WriteAll(DescriptorStream.StandardOutput, buffer.AsSpan(0, count), out _);
        }
    }

    private static void PassRequests(Socket socket, TextWriter errors)
    {
        byte[] buffer = new byte[BufferSize];
        try
        {
            while (Libc.Read(DescriptorStream.StandardInput, buffer, out int count) == 0 && count > 0)
            {
                StreamSocket.SendAll(socket, buffer.AsSpan(0, count));
            }

            Libc.EndProcess(0);
        }
        catch (SocketException fault) when (fault.SocketErrorCode is SocketError.WouldBlock or SocketError.TimedOut)
        {
            errors.Write("the agent has stopped reading\n");
            Libc.EndProcess(StdioGreeting.AwayStatus);
        }
        catch (Exception exception) when (exception is SocketException or ObjectDisposedException)
        {
            // The agent has closed the connection. The main thread passes on its last reply, and exits.
        }
    }

    private static int RunAsRoot(CliContext context, string[] arguments)
    {
        string[] command = [Environment.ProcessPath ?? "serf", "dial-stdio", .. arguments];
        int error = Spawn.Child(["sudo", "-n", "--", .. command], output: 1, out int process);

        // sudo exits with 1 if it refuses.
        int? code = error == 0 ? new ExitStatus(Spawn.Wait(process)).ExitCode : 1;
        if (code == 1)
        {
            string user = context.Environment("LOGNAME") ?? context.Environment("USER") ?? $"#{Libc.OwnUser()}";
            string sudo = error == 0 ? "sudo has refused" : $"sudo did not start ({Errno.Text(error)})";
            context.Error.Write(VisibleText.Of(
                $"{user} may not open the agent's socket, and {sudo}. Log in as root, or add this line with visudo:\n"
                + $"  {user} ALL=(root) NOPASSWD: {string.Join(' ', Array.ConvertAll(command, SudoersWord))}\n",
                hasLines: true));
        }

        return code ?? 1;
    }

    private static string SudoersWord(string word) => string.Concat(Array.ConvertAll(
        word.ToCharArray(), static letter => "\\,:= #*?[]!".Contains(letter) ? "\\" + letter : letter.ToString()));
}
