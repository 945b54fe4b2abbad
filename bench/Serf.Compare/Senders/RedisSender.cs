using System;
using System.Buffers;
using System.Text;
using Serf.Compare.Broker;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>Adds jobs to the stream of <see cref="RedisWorkers"/>. Results need a connection of their own.</summary>
internal sealed class RedisSender : ISender
{
    private readonly RedisConnection _jobs;
    private readonly RedisConnection _results;
    private readonly ResultAddress _address;
    private readonly ArrayBufferWriter<byte> _request = new();
    private bool _awaitsAnswer;
    private bool _awaitsResult;

    public RedisSender(RedisCluster cluster, int number)
    {
        _address = new ResultAddress(number);
        _jobs = cluster.Open(0);
        _results = cluster.Open(0);
        _ = _results.Call($"SUBSCRIBE {_address.Name}");
    }

    public int Descriptor => (_awaitsAnswer ? _jobs : _results).Descriptor;

    public void Send(Span<byte> job, bool awaitsResult)
    {
        _awaitsAnswer = true;
        _awaitsResult = awaitsResult;
        if (awaitsResult)
        {
            _address.WriteTo(job);
        }

        _request.ResetWrittenCount();
        _ = Encoding.ASCII.GetBytes(
            $"*5\r\n$4\r\nXADD\r\n$3\r\njob\r\n$1\r\n*\r\n$1\r\np\r\n${job.Length}\r\n", _request);
        _request.Write(job);
        _request.Write("\r\n"u8);
        _jobs.Send(_request.WrittenSpan);
    }

    public bool Read()
    {
        if (_awaitsAnswer)
        {
            _jobs.Read(_ => _awaitsAnswer = false);
        }
        else
        {
            _results.Read(_ => _awaitsResult = false);
        }

        return !_awaitsAnswer && !_awaitsResult;
    }

    public void Dispose()
    {
        _jobs.Dispose();
        _results.Dispose();
    }
}
