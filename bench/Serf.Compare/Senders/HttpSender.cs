using System;
using System.Buffers;
using System.Net;
using System.Net.Sockets;
using System.Text;
using System.Threading;
using Serf.Compare.Posix;
using Serf.Compare.Queue;

namespace Serf.Compare.Senders;

/// <summary>Posts jobs to an agent, on one connection.</summary>
internal sealed class HttpSender(IPEndPoint agent) : ISender
{
    private readonly Socket _socket = LoopbackSocket.TryConnect(agent.Address.GetAddressBytes(), agent.Port)
        ?? throw new InvalidOperationException($"No agent listens for HTTP on {agent}.");

    private readonly string _host = agent.ToString();
    private readonly ArrayBufferWriter<byte> _request = new();
    private readonly ArrayBufferWriter<byte> _input = new();
    private bool _awaitsResult;

    public int Descriptor => (int)_socket.SafeHandle.DangerousGetHandle();

    public void Send(Span<byte> job, bool awaitsResult)
    {
        _awaitsResult = awaitsResult;
        string target = $"/v1/event/{AgentItems.Queue}?coalesce=false{(awaitsResult ? "&wait=30s" : "")}";
        _request.ResetWrittenCount();
        _ = Encoding.ASCII.GetBytes(
            $"POST {target} HTTP/1.1\r\nHost: {_host}\r\nContent-Length: {job.Length}\r\n\r\n", _request);
        _request.Write(job);
        _ = _socket.Send(_request.WrittenSpan);
    }

    public bool Read()
    {
        int size = _socket.Receive(_input.GetSpan(4096));
        if (size == 0)
        {
            throw new InvalidOperationException("The agent has closed an HTTP connection.");
        }

        _input.Advance(size);
        if (HttpAnswer.Parse(_input.WrittenSpan) is not { } answer)
        {
            return false;
        }

        _input.ResetWrittenCount();

        // The queue is full. The time until it has room counts against the agent.
        if (answer.Status == (int)HttpStatusCode.ServiceUnavailable)
        {
            Thread.Sleep(1);
            _ = _socket.Send(_request.WrittenSpan);
            return false;
        }

        bool lacksResult = _awaitsResult && !answer.Body.Contains("\"success\":true", StringComparison.Ordinal);
        if (answer.Status != (int)HttpStatusCode.OK || lacksResult)
        {
            throw new InvalidOperationException($"A job has not succeeded: {answer.Status} {answer.Body.Trim()}");
        }

        return true;
    }

    public void Dispose() => _socket.Dispose();
}
