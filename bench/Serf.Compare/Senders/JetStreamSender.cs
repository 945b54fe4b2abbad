using System;
using System.Buffers;
using System.Text;
using Serf.Compare.Broker;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>Publishes jobs at the leader of the stream of <see cref="JetStreamJobs"/>.</summary>
internal sealed class JetStreamSender : ISender
{
    private readonly NatsConnection _connection;
    private readonly ResultAddress _address;
    private readonly ArrayBufferWriter<byte> _request = new();
    private int _missingCount;

    public JetStreamSender(JetStreamCluster cluster, int number)
    {
        _address = new ResultAddress(number);
        _connection = cluster.OpenLeaderOf("job");
        _connection.Send($"SUB {_address.Name} 1\n");
    }

    public int Descriptor => _connection.Descriptor;

    public void Send(Span<byte> job, bool awaitsResult)
    {
        // The stream's acknowledgement and the worker's result come to the same subject.
        _missingCount = 1;
        if (awaitsResult)
        {
            _address.WriteTo(job);
            _missingCount++;
        }

        _request.ResetWrittenCount();
        _ = Encoding.ASCII.GetBytes($"PUB job {_address.Name} {job.Length}\r\n", _request);
        _request.Write(job);
        _request.Write("\r\n"u8);
        _connection.Send(_request.WrittenSpan);
    }

    public bool Read()
    {
        _connection.Read(answer =>
        {
            _missingCount--;
            if (answer.IndexOf("\"error\""u8) >= 0)
            {
                throw new InvalidOperationException($"NATS: {Encoding.UTF8.GetString(answer)}");
            }
        });
        return _missingCount == 0;
    }

    public void Dispose() => _connection.Dispose();
}
