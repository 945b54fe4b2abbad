using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Net.Sockets;
using System.Text;
using Serf.Cluster.Rpc;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Compare.Rpc;

/// <summary>Makes one call after another and waits for each reply. It is too slow to measure microseconds.</summary>
internal sealed class RpcClient : IDisposable
{
    private readonly Socket _socket;
    private readonly RpcClientProtocol _calls = new();
    private readonly byte[] _buffer = new byte[16384];

    public RpcClient(Socket socket, int timeoutSeconds = 30)
    {
        _socket = socket;
        _socket.ReceiveTimeout = 1000 * timeoutSeconds;
        Finish(_calls.Send(RpcCommands.Handshake, new(RpcNames.Version)));
    }

    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    /// <summary>The number of members that the agent knows, and of failed and left ones among them.</summary>
    public (int All, int Failed, int Left) Members()
    {
        Tags entries = Stats("serf");
        return (NumberOf(entries, "members"), NumberOf(entries, "failed"), NumberOf(entries, "left"));
    }

    /// <summary>The events that wait for handlers or are with them.</summary>
    public long WaitingEvents()
    {
        ReadStatus status = WireCodec.Read(Finish(_calls.Send(RpcCommands.Handlers)).Body, out HandlerList list);
        return status == ReadStatus.Ok
            ? list!.Handlers.Sum(handler => handler.Waiting + (handler.IsRunning ? 1 : 0))
            : throw new InvalidOperationException("The answer to handlers cannot be read.");
    }

    /// <summary>The jobs of all queues that wait, run or have failed.</summary>
    public int OpenJobs() =>
        WireCodec.Read(Finish(_calls.Send(RpcJobCommands.Queues)).Body, out QueueList list) == ReadStatus.Ok
            ? list.Summaries.Where(queue => queue.IsQueue)
                .Sum(queue => queue.WaitingCount + queue.RunningCount + queue.FailedCount)
            : throw new InvalidOperationException("The answer to queues cannot be read.");

    /// <summary>The missed events that the agent has got from others, once it has them all; 0 before.</summary>
    public int FetchedEvents()
    {
        Tags entries = Stats("event_store");
        bool isBehind = entries["catching_up"u8].Equals("true"u8);
        return isBehind ? 0 : NumberOf(entries, "fetched_events");
    }

    /// <summary>The Lamport time before which the agent's store keeps no events.</summary>
    public int OldestTime() => NumberOf(Stats("event_store"), "oldest_time");

    /// <summary>
    /// Opens a stream. All further bytes from the socket are records of the events that pass the filter.
    /// </summary>
    public void OpenStream(string filter) => Finish(_calls.Send(RpcCommands.Stream, new(ByteString.FromText(filter))));

    public void SendEvent(string name, byte[] payload) =>
        Finish(_calls.Send(RpcCommands.Event, new EventRequest(ByteString.FromText(name), payload, Coalesce: false)));

    public void Dispose()
    {
        _socket.Dispose();
        _calls.Dispose();
    }

    private static int NumberOf(Tags entries, string key) =>
        int.Parse(entries[Encoding.UTF8.GetBytes(key)].ToString(), CultureInfo.InvariantCulture);

    private Tags Stats(string section)
    {
        byte[] body = Finish(_calls.Send(RpcCommands.Stats)).Body;
        ReadStatus status = RpcCodec.ReadStats(body, out List<KeyValuePair<string, Tags>> sections);
        return status == ReadStatus.Ok
            ? sections.Find(entry => entry.Key == section).Value
            : throw new InvalidOperationException("The answer to stats cannot be read.");
    }

    private RpcResponse Finish(ulong sequence)
    {
        for (ReadOnlySpan<byte> rest = _calls.Outgoing; !rest.IsEmpty;)
        {
            rest = rest[_socket.Send(rest)..];
        }

        _calls.Sent();
        while (true)
        {
            while (_calls.TryTake(out RpcResponse? answer))
            {
                if (answer!.Sequence == sequence)
                {
                    return answer.Error.Length == 0 ? answer : throw new InvalidOperationException(answer.Error);
                }
            }

            int count = _calls.Error is null ? _socket.Receive(_buffer) : 0;
            if (count == 0)
            {
                throw new InvalidOperationException($"The agent has closed the connection. {_calls.Error}");
            }

            _calls.Receive(_buffer.AsSpan(0, count));
        }
    }
}
