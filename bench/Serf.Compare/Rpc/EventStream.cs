using System;
using System.Diagnostics;
using Serf.Compare.Posix;

namespace Serf.Compare.Rpc;

/// <summary>
/// Reads the user events of an agent from its RPC port. It keeps only the number and the time of each event, so that it
/// never slows down the agent.
/// </summary>
internal sealed unsafe class EventStream : IDisposable
{
    private const int BufferSize = 1 << 18;

    private readonly RpcClient _client;
    private readonly byte[] _buffer = GC.AllocateArray<byte>(BufferSize, pinned: true);
    private readonly int _node;
    private int _filled;

    /// <param name="client">The connection, which the stream closes.</param>
    /// <param name="node">The number of the agent in the tally.</param>
    /// <param name="filter">As for the RPC command <c>stream</c>.</param>
    public EventStream(RpcClient client, int node, string filter)
    {
        _client = client;
        _node = node;
        _client.OpenStream(filter);
    }

    public int Descriptor => _client.Descriptor;

    /// <summary>Reads the records that have arrived.</summary>
    public void Read(Tally tally, uint mark)
    {
        int count;
        fixed (byte* free = &_buffer[_filled])
        {
            count = (int)Libc.Receive(Descriptor, free, (nuint)(BufferSize - _filled), Libc.DontWait);
        }

        if (count == 0)
        {
            throw new InvalidOperationException($"Agent {_node} has closed the stream of events.");
        }

        _filled += Math.Max(0, count);
        long now = Stopwatch.GetTimestamp();
        int start = 0;
        while (EventRecord.TryTake(_buffer.AsSpan(start, _filled - start), mark, out int size, out int number))
        {
            start += size;
            tally.Arrived(_node, number, now);
        }

        _buffer.AsSpan(start, _filled - start).CopyTo(_buffer);
        _filled -= start;
    }

    public void Dispose() => _client.Dispose();
}
