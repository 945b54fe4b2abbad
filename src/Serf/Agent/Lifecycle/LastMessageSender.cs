using System;
using System.Net;
using System.Net.Sockets;
using Serf.Jobs.WorkQueue;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Agent.Lifecycle;

/// <summary>Sends the results of the jobs that have ended after the node. It blocks, and listens on no port.</summary>
internal static class LastMessageSender
{
    // One would do, but others may be leaving at the same time.
    private const int CopyCount = 3;

    private const int TimeoutMilliseconds = 2000;
    private const int TotalMilliseconds = 10_000;

    public static void Send(LastMessage message, ILog log)
    {
        long end = Environment.TickCount64 + TotalMilliseconds;
        int sentCount = 0;
        foreach (NodeAddress member in message.Members)
        {
            if (sentCount == CopyCount || Environment.TickCount64 >= end)
            {
                break;
            }

            if (message.Streams.TrueForAll(bytes => TrySend(bytes, SocketText.EndPoint(member))))
            {
                sentCount++;
            }
        }

        if (sentCount == 0 && message.Members.Count > 0)
        {
            log.Write(
                LogLevel.Err,
                "agent: No member has received the result of the job that called serf leave. They count it as done");
        }
    }

    private static bool TrySend(byte[] bytes, IPEndPoint member)
    {
        try
        {
            // On Linux, the timeout also covers the connect.
            using Socket socket = new(member.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            socket.SendTimeout = TimeoutMilliseconds;
            socket.Connect(member);
            return socket.Send(bytes) == bytes.Length;
        }
        catch (SocketException)
        {
            return false;
        }
    }
}
