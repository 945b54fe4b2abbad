using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Jobs.WorkQueue;

/// <summary>
/// Packs the events of a queue's jobs into shared pages, so that the garbage collector has few objects to trace and
/// to move (<c>docs/protocol/queue.md#memory</c>). A page is freed with its last job. Jobs that stay behind are moved
/// to new pages, or each would keep a whole one in memory.
/// </summary>
internal sealed class EventPages(JobQueue queue)
{
    private const int PageSizeMax = 16 * 1024;

    // The end of a page stays empty if the next event is larger. With this many events, that is a small part.
    private const int EventsPerPageMin = 16;

    // A short queue would otherwise move its jobs all the time.
    private const int WasteMin = 2 * PageSizeMax;

    // Those of the table's jobs.
    private readonly Dictionary<TemplateKey, EventTemplate> _templates = [];
    private readonly ByteBuffer _bytes = new();

    // The bytes of the pages in use, and the part that the table's jobs use.
    private long _size;
    private long _usedSize;

    // The bytes of the pages that were begun and of the events that have left, since jobs were last moved.
    private long _turnover;

    /// <summary>The result counts for nothing until it is passed to <see cref="Keep"/>.</summary>
    /// <param name="expiresAt">See <see cref="Job.ExpiresAt"/>.</param>
    public PackedEvent Pack(UserEvent userEvent, JobArrival arrival, long expiresAt)
    {
        TemplateKey key = new(userEvent, userEvent.Admission?.Signer);
        if (!_templates.TryGetValue(key, out EventTemplate? template))
        {
            template = new EventTemplate(queue, userEvent, arrival);
        }

        _bytes.Clear();
        PackedEvent.Write(userEvent, arrival, expiresAt, template, _bytes);
        return Append(template, userEvent.Id, _bytes.Written);
    }

    /// <summary>A job of the table has this event.</summary>
    public void Keep(PackedEvent packed)
    {
        EventPage page = packed.Page;
        EventTemplate template = page.Template;
        if (template.UsedSize == 0)
        {
            _templates.TryAdd(template.Key, template);
        }

        bool isNew = !page.IsInUse;
        Count(page, packed.Length);
        if (!isNew)
        {
            return;
        }

        _size += page.Size;
        _turnover += page.Size;
        if (page.Room > 0)
        {
            CloseLastPage(template);
            template.LastPage = page;
        }
    }

    /// <summary>No job of the table has this event any more.</summary>
    public void Release(PackedEvent packed)
    {
        Subtract(packed);
        _turnover += packed.Length;
        if (packed.Page.Template.UsedSize == 0)
        {
            Forget(packed.Page.Template);
        }

        // Moving looks at all jobs of the queue. The second condition keeps that work in proportion to the traffic.
        if (_size - _usedSize > WasteMin + (_usedSize / 4) && _turnover > _usedSize / 4)
        {
            MoveFromSparsePages();
        }
    }

    /// <summary>Recomputes the sizes from the jobs. Changes nothing.</summary>
    public void Verify()
    {
        List<PackedEvent> events = [.. queue.All.Select(static job => job.Packed)];
        HashSet<EventPage> pages = [];
        foreach (IGrouping<EventPage, PackedEvent> page in events.GroupBy(static packed => packed.Page))
        {
            Invariant.Holds(page.Key.UsedSize == page.Sum(static packed => packed.Length), "a page counts its jobs");
            pages.Add(page.Key);
        }

        Invariant.Holds(_templates.Values.All(static template => template.UsedSize > 0), "a template has a job");
        pages.UnionWith([.. pages.Select(static page => page.Template.LastPage).OfType<EventPage>()]);
        Invariant.Holds(_size == pages.Sum(static page => (long)page.Size), "the pages in use are counted");
        Invariant.Holds(_usedSize == pages.Sum(static page => (long)page.UsedSize), "the pages in use are counted");
    }

    private static PackedEvent Append(EventTemplate template, EventId id, ReadOnlySpan<byte> bytes)
    {
        if (template.LastPage is { } last && last.Room >= bytes.Length)
        {
            return last.Append(id, bytes);
        }

        // Pages grow with the number of similar jobs, because there may be many kinds with a few jobs each.
        int size = Math.Min(template.UsedSize / 4, PageSizeMax);
        if (size / EventsPerPageMin < bytes.Length)
        {
            size = bytes.Length;
        }

        return new EventPage(template, size).Append(id, bytes);
    }

    private void Count(EventPage page, int size)
    {
        page.UsedSize += size;
        page.Template.UsedSize += size;
        _usedSize += size;
    }

    private void Subtract(PackedEvent packed)
    {
        Count(packed.Page, -packed.Length);
        if (!packed.Page.IsInUse)
        {
            _size -= packed.Page.Size;
        }
    }

    private void CloseLastPage(EventTemplate template)
    {
        if (template.LastPage is { UsedSize: 0 } empty)
        {
            _size -= empty.Size;
        }

        template.LastPage = null;
    }

    private void Forget(EventTemplate template)
    {
        CloseLastPage(template);
        _templates.Remove(template.Key);
        _templates.TrimIfSparse();
    }

    private void MoveFromSparsePages()
    {
        // Otherwise a job could be moved within its own page.
        foreach (EventTemplate template in _templates.Values)
        {
            CloseLastPage(template);
        }

        foreach (Job job in queue.All)
        {
            PackedEvent old = job.Packed;
            if (old.Page.IsSparse)
            {
                job.Packed = Append(old.Page.Template, old.Id, old.Bytes);
                Keep(job.Packed);
                Subtract(old);
            }
        }

        _turnover = 0;
    }
}
