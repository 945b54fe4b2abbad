using System;
using System.Threading;
using BenchmarkDotNet.Attributes;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Bench.Host;

/// <summary>The way from other threads to the node, and so to its broadcast queues.</summary>
public class MailboxBench
{
    private const int Each = 50_000;
    private const int ProducerCount = 2;

    private readonly NodeMailbox _mailbox = new();
    private readonly Action<Instant> _item = static _ => { };

    [Benchmark]
    public bool PostAndTake()
    {
        _mailbox.Post(_item);
        return _mailbox.TryTake(out _);
    }

    /// <summary>The figure includes wake-ups, and waiting for room.</summary>
    [Benchmark(OperationsPerInvoke = ProducerCount * Each)]
    public void FromTwoThreads()
    {
        for (int producer = 0; producer < ProducerCount; producer++)
        {
            new Thread(Produce).Start();
        }

        for (int taken = 0; taken < ProducerCount * Each; taken++)
        {
            while (!_mailbox.TryTake(out _))
            {
                _mailbox.Queue.Wait(TimeSpan.FromSeconds(1));
            }
        }
    }

    private void Produce()
    {
        for (int count = 0; count < Each; count++)
        {
            _mailbox.Post(_item);
        }
    }
}
