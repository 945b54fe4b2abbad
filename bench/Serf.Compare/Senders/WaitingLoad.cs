using System;
using System.Diagnostics;
using System.Linq;
using Serf.Compare.Posix;
using Serf.Compare.Queue;
using Serf.Compare.Report;
using Serf.Compare.Rpc;

namespace Serf.Compare.Senders;

/// <summary>Drives waiting senders from one thread, and fails unless each of their jobs starts once.</summary>
internal sealed unsafe class WaitingLoad(string pipePath, Func<int, ISender> open) : IDisposable
{
    public const int SenderCountMax = 64;

    private const int JobCountMax = 1_000_000;

    // Otherwise this program would wake up for each start.
    private const int PipeMilliseconds = 2;
    private const int AftermathMilliseconds = 200;

    private static readonly TimeSpan _limit = TimeSpan.FromMinutes(1);

    private readonly StartsPipe _pipe = new(pipePath);
    private readonly ISender[] _senders = [.. Enumerable.Range(0, SenderCountMax).Select(open)];
    private uint _mark = StartsPipe.ItemMarkOf(0);

    /// <summary>Sends for some time, and waits until all jobs are answered and have started.</summary>
    /// <returns>The jobs a second until then, the median of the senders' waits, and the number of jobs.</returns>
    public (double PerSecond, double Milliseconds, int Count) Run(Workload workload, TimeSpan time)
    {
        _mark++;
        Tally starts = new(1, JobCountMax);
        long start = Stopwatch.GetTimestamp();
        Samples waits = Send(workload, time, starts);
        while (starts.ArrivedCount < waits.Count && _pipe.HasInputWithin((int)_limit.TotalMilliseconds))
        {
            _pipe.Read(starts, _mark);
        }

        TimeSpan taken = Stopwatch.GetElapsedTime(start);
        while (_pipe.HasInputWithin(AftermathMilliseconds))
        {
            _pipe.Read(starts, _mark);
        }

        int repeatedCount = starts.RepeatedCount + starts.StrayCount;
        if (starts.ArrivedCount != waits.Count || repeatedCount > 0)
        {
            throw new InvalidOperationException(
                $"{workload.Name}: {starts.ArrivedCount} of {waits.Count} jobs started, and {repeatedCount} again.");
        }

        return (waits.Count / taken.TotalSeconds, waits.Median, waits.Count);
    }

    public void Dispose()
    {
        Array.ForEach(_senders, sender => sender.Dispose());
        _pipe.Dispose();
    }

    /// <returns>The milliseconds of each wait.</returns>
    private Samples Send(Workload workload, TimeSpan time, Tally starts)
    {
        Samples waits = new();
        byte[] job = new byte[workload.JobSize];
        long[] sentAt = new long[workload.SenderCount];
        PollEntry[] entries = new PollEntry[workload.SenderCount];
        int sentCount = 0;
        long start = Stopwatch.GetTimestamp();
        long pipeReadAt = start;
        for (int sender = 0; sender < entries.Length; sender++)
        {
            SendNext(sender);
        }

        while (waits.Count < sentCount)
        {
            if (Stopwatch.GetElapsedTime(start) > time + _limit)
            {
                throw new TimeoutException($"{workload.Name}: {sentCount - waits.Count} senders got no answer.");
            }

            fixed (PollEntry* first = entries)
            {
                _ = Libc.Poll(first, (nuint)entries.Length, PipeMilliseconds);
            }

            for (int sender = 0; sender < entries.Length; sender++)
            {
                if (entries[sender].Ready != 0)
                {
                    Serve(sender);
                }
            }

            if (Stopwatch.GetElapsedTime(pipeReadAt).TotalMilliseconds >= PipeMilliseconds && _pipe.HasInputWithin(0))
            {
                _pipe.Read(starts, _mark);
                pipeReadAt = Stopwatch.GetTimestamp();
            }
        }

        return waits;

        void Serve(int sender)
        {
            if (!_senders[sender].Read())
            {
                Watch(sender);
                return;
            }

            waits.Add(Stopwatch.GetElapsedTime(sentAt[sender]).TotalMilliseconds);
            if (Stopwatch.GetElapsedTime(start) >= time || sentCount == JobCountMax)
            {
                entries[sender] = new PollEntry { Descriptor = -1 };
                return;
            }

            SendNext(sender);
        }

        void SendNext(int sender)
        {
            Parcel.Write(job, _mark, (uint)sentCount++);
            Parcel.Scramble(job);
            sentAt[sender] = Stopwatch.GetTimestamp();
            _senders[sender].Send(job, workload.AwaitsResult);
            Watch(sender);
        }

        void Watch(int sender) =>
            entries[sender] = new PollEntry { Descriptor = _senders[sender].Descriptor, Wanted = Libc.PollIn };
    }
}
