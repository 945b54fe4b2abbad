using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cluster.WorkQueue;

/// <summary>
/// Packs the events of a queue's jobs into shared pages, so that the garbage collector has few objects to trace and
/// to move. A page is freed with its last job. Similar jobs end at about the same time, so they share one.
/// </summary>
internal sealed class EventPages(JobQueue queue)
{
    private const int PageSizeMax = 16 * 1024;

    // Senders and targets come and go.
    private const int OpenCountMax = 256;

    // The last page for each sender and target. Keys that collide only cost memory.
    private readonly Dictionary<ulong, EventPage> _open = [];
    private readonly ByteBuffer _bytes = new();

    public PackedEvent Add(UserEvent userEvent, JobArrival arrival)
    {
        ulong target = userEvent.Target is null ? 0 : EventOrigin.HashOf(userEvent.MergeName.Span);
        ulong key = (target << 32) | userEvent.Origin.Sender;
        EventPage? last = _open.GetValueOrDefault(key);
        PackedEvent packed = Pack(userEvent, arrival, last?.Suits(userEvent) == true ? last : null);
        if (packed.Page != last)
        {
            if (_open.Count >= OpenCountMax)
            {
                Close();
            }

            _open[key] = packed.Page;
        }

        return packed;
    }

    /// <summary>For a job that may stay for long, and would keep a whole page in memory.</summary>
    public PackedEvent AddAlone(UserEvent userEvent, JobArrival arrival) => Pack(userEvent, arrival, page: null);

    /// <summary>Further events begin new pages.</summary>
    public void Close() => _open.Clear();

    private PackedEvent Pack(UserEvent userEvent, JobArrival arrival, EventPage? page)
    {
        UserEvent template = page?.Template ?? userEvent.WithoutContent();
        _bytes.Clear();
        PackedEvent.Write(userEvent, arrival, template, _bytes);
        if (page is null || page.Room < _bytes.Length)
        {
            // Pages begin small, because most queues are short.
            int size = Math.Max(Math.Min(2 * (page?.Size ?? 0), PageSizeMax), _bytes.Length);
            page = new EventPage(queue, template, userEvent.Admission?.Signer, size);
        }

        int eventSize = userEvent.WireName.Length + (userEvent.Payload?.Length ?? 0);
        return new PackedEvent(userEvent.Id, page, page.Append(_bytes.Written), eventSize);
    }
}

/// <summary>Holds <see cref="PackedEvent"/>s, and what they have in common.</summary>
internal sealed class EventPage(JobQueue queue, UserEvent template, Signer? signer, int size)
{
    private readonly byte[] _bytes = new byte[size];
    private int _length;

    public JobQueue Queue => queue;

    public UserEvent Template => template;

    public Signer? Signer => signer;

    public int Size => _bytes.Length;

    public int Room => Size - _length;

    public bool Suits(UserEvent userEvent) => userEvent.IsLike(template) && userEvent.Admission?.Signer == signer;

    public ReadOnlySpan<byte> From(int offset) => _bytes.AsSpan(offset);

    /// <returns>The offset of the bytes.</returns>
    public int Append(ReadOnlySpan<byte> bytes)
    {
        bytes.CopyTo(_bytes.AsSpan(_length));
        _length += bytes.Length;
        return _length - bytes.Length;
    }
}
