using System;
using System.IO;
using System.IO.Pipes;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;

namespace Serf.StandIn;

/// <summary>
/// Wine has neither <c>ssh.exe</c> nor the pipe of the ssh agent. This program is both, and relays to the real ones
/// through the loopback ports of <c>scenario.py</c>.
/// </summary>
internal static class Program
{
    private const int SshPort = 2201;
    private const int AgentPort = 2202;

    private static void Main(string[] arguments)
    {
        if (arguments is not ["agent"])
        {
            Relay(Console.OpenStandardInput(), Console.OpenStandardOutput(), SshPort, string.Join('\0', arguments) + "\n");
            return;
        }

        while (true)
        {
            NamedPipeServerStream pipe = new(
                "openssh-ssh-agent", PipeDirection.InOut, NamedPipeServerStream.MaxAllowedServerInstances,
                PipeTransmissionMode.Byte, PipeOptions.Asynchronous);
            Console.WriteLine("listening");
            pipe.WaitForConnection();
            new Thread(() => Relay(pipe, pipe, AgentPort, "")) { IsBackground = true }.Start();
        }
    }

    private static void Relay(Stream input, Stream output, int port, string greeting)
    {
        using TcpClient client = new() { NoDelay = true };
        client.Connect(IPAddress.Loopback, port);
        NetworkStream link = client.GetStream();
        link.Write(Encoding.UTF8.GetBytes(greeting));
        new Thread(() => Copy(input, link, () => link.Socket.Shutdown(SocketShutdown.Send))) { IsBackground = true }.Start();
        Copy(link, output, output.Dispose);
    }

    private static void Copy(Stream from, Stream to, Action end)
    {
        try
        {
            from.CopyTo(to);
            end();
        }
        catch (Exception exception) when (exception is IOException or SocketException or ObjectDisposedException)
        {
            // The other direction has ended the connection.
        }
    }
}
