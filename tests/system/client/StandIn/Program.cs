using System;
using System.Buffers.Binary;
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
        if (arguments is ["agent"])
        {
            ServeAgent();
        }

        // Not disposed of, because the other thread may use it until the process ends.
        NetworkStream link = Connect(SshPort).GetStream();
        link.Write(Encoding.UTF8.GetBytes(string.Join('\0', arguments) + "\n"));
        new Thread(SendInput) { IsBackground = true }.Start();
        Copy(link, Console.OpenStandardOutput());

        void SendInput()
        {
            if (Copy(Console.OpenStandardInput(), link))
            {
                link.Socket.Shutdown(SocketShutdown.Send);
            }
        }
    }

    // The client makes one connection for each request.
    private static void ServeAgent()
    {
        using TcpClient agent = Connect(AgentPort);
        NamedPipeServerStream next = Listen();
        Console.WriteLine("listening");
        while (true)
        {
            using NamedPipeServerStream pipe = next;
            pipe.WaitForConnection();
            next = Listen();
            agent.GetStream().Write(ReadMessage(pipe));
            pipe.Write(ReadMessage(agent.GetStream()));
            _ = pipe.ReadByte();
        }
    }

    private static TcpClient Connect(int port)
    {
        TcpClient client = new() { NoDelay = true };
        client.Connect(IPAddress.Loopback, port);
        return client;
    }

    private static NamedPipeServerStream Listen() =>
        new("openssh-ssh-agent", PipeDirection.InOut, NamedPipeServerStream.MaxAllowedServerInstances);

    private static byte[] ReadMessage(Stream stream)
    {
        byte[] size = new byte[sizeof(int)];
        stream.ReadExactly(size);
        byte[] body = new byte[BinaryPrimitives.ReadInt32BigEndian(size)];
        stream.ReadExactly(body);
        return [.. size, .. body];
    }

    /// <returns>False if the connection has failed.</returns>
    private static bool Copy(Stream from, Stream to)
    {
        try
        {
            from.CopyTo(to);
            return true;
        }
        catch (IOException)
        {
            return false;
        }
    }
}
