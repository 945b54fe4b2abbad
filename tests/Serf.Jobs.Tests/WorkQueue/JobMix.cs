using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Jobs.Tests.WorkQueue;

/// <summary>Jobs of the sizes, time limits, senders, targets and keys that a seed has drawn, and their ends.</summary>
internal sealed class JobMix
{
    private const long Start = 1_800_000_000_000;

    private static readonly (int Min, int Max)[] _sizes = [(0, 8), (60, 60), (0, 1500), (2000, 2000), (8200, 8800)];

    private readonly Random _random;
    private readonly JobTable _table;
    private readonly (int Min, int Max)[] _ownSizes;
    private readonly int _lifetimeCount;
    private readonly int _senderCount;
    private readonly int _targetCount;
    private readonly double _keyedShare;
    private readonly double _failingShare;
    private readonly List<Job> _open = [];
    private ulong _time;

    public JobMix(int seed, JobTable table)
    {
        _random = new Random(seed);
        _table = table;
        _ownSizes = [OneOf(_sizes), OneOf(_sizes)];
        _lifetimeCount = OneOf(1, 24, 100_000);
        _senderCount = OneOf(1, 3);
        _targetCount = OneOf(1, 1, 300);
        _keyedShare = OneOf(0, 0.5, 1);
        _failingShare = OneOf(0, 0.15, 1);
    }

    /// <summary>The open and the failed jobs.</summary>
    public IReadOnlyList<Job> Open => _open;

    /// <summary>The pairs of sender and target among them.</summary>
    public int KindCount => _open.Select(static job => (job.Sender, job.Event.MergeName)).Distinct().Count();

    public static JobArrival ArrivalAt(ulong time)
    {
        Instant now = new((long)time * 1_000_000);
        return new JobArrival(Start + (long)time, now, now);
    }

    public static UserEvent EventOf(ulong time, ByteString wireName, int size, uint sender = 1, uint lifetime = 0) =>
        new(time, wireName, new byte[size], coalesce: false)
        {
            Origin = new EventOrigin(sender, Start + (long)time, time - 1, lifetime),
            Position = time,
        };

    /// <summary>Each call allocates its parts, as reading a message does.</summary>
    public static JobState FailureAt(ulong time, JobPhase phase) => new(Turn: 1, phase, Node: 7, Start + (long)time)
    {
        FailureCount = 1,
        FailedOn = [7],
        Reason = ByteString.FromText("451 the mail server is busy, try again later"),
    };

    /// <summary>Adds jobs until there is no room for them, or enough have been added.</summary>
    public void Send(JobQueue queue, int countMax)
    {
        for (int count = 0; count < countMax && _table.JobSize < _table.Room; count++)
        {
            UserEvent sent = NextEvent(queue);
            Job job = new(sent, queue, ArrivalAt(_time));
            _table.Link(job);
            _open.Add(job);

            // The event store's copy replaces one that has come from another table.
            if (_random.Next(10) == 0)
            {
                JobTable.SetEvent(job, sent);
            }

            if (_random.NextDouble() < _failingShare)
            {
                _table.SetState(job, FailureAt(_time, OneOf(JobPhase.Waiting, JobPhase.Waiting, JobPhase.Failed)));
            }
        }
    }

    /// <summary>Removes most jobs. They get no tombstones, which have a limit of their own.</summary>
    public void EndSome()
    {
        int stride = OneOf(2, 7, 150, 100_000);
        Job[] order = OneOf<Job[]>(
            [.. _open],
            [.. Enumerable.Reverse(_open)],
            [.. _open.OrderBy(_ => _random.Next())],
            [.. _open.OrderByDescending(static job => job.Size)]);
        bool leavesGaps = _random.Next(4) > 0;
        for (int index = 0; index < order.Length; index++)
        {
            bool stays = leavesGaps ? index % stride == 0 : index >= order.Length - (order.Length / stride);
            if (!stays)
            {
                _table.Unlink(order[index]);
            }
        }

        _open.RemoveAll(job => _table.Find(job.Id) is null);
    }

    private UserEvent NextEvent(JobQueue queue)
    {
        _time++;
        ByteString name = queue.Name;
        if (_random.Next(_targetCount) is > 0 and int target)
        {
            name = new EventTarget([ByteString.FromText($"web{target}")], Tags.Empty).AddTo(name);
        }

        uint sender = (uint)_random.Next(_senderCount) + 1;
        name = _random.NextDouble() < _keyedShare
            ? KeyMark.AddTo(name.Span, BitConverter.GetBytes(_time), [])
            : new SenderMark(sender).AddTo(name.Span);
        (int min, int max) = OneOf(_ownSizes);
        UserEvent sent = EventOf(_time, name, _random.Next(min, max + 1), sender, (uint)_random.Next(_lifetimeCount));
        _random.NextBytes(sent.Payload.AsSpan(0, Math.Min(sent.Payload!.Length, 16)));
        return sent;
    }

    private T OneOf<T>(params T[] choices) => choices[_random.Next(choices.Length)];
}
