using System;
using System.Diagnostics.CodeAnalysis;
using System.Threading;
using Serf.Linux.Interop;
using Serf.Primitives;

namespace Serf.Host;

/// <summary>
/// A lock-free queue from any number of threads to one consumer, which sleeps while it is empty. The owner
/// limits its length by <see cref="Count"/>.
/// </summary>
internal sealed class ThreadQueue<T> : IDisposable
{
    // Consumed links that are kept for later items, so that steady traffic allocates nothing.
    private const int SpareCountMax = 256;

    private readonly WakeupSignal _wakeup;

    // The consumer reads the items after the first link, which it has already consumed. Producers add at the end.
    private Link _first = new();
    private Link _last;

    // A thread takes the whole list to change it. If two put one back at once, the other list is garbage.
    private Link? _spare;
    private int _count;
    private int _isAsleep;

    /// <inheritdoc cref="WakeupSignal(string)"/>
    /// <exception cref="SerfException">The system is out of file descriptors.</exception>
    public ThreadQueue(string errorPrefix = "pipe2: ")
    {
        _wakeup = new WakeupSignal(errorPrefix);
        _last = _first;
    }

    /// <summary>The items that wait, or are being added. Any thread.</summary>
    public int Count => Volatile.Read(ref _count);

    /// <summary>Whether <see cref="TryTake"/> would fail. Consumer only.</summary>
    public bool IsEmpty => Volatile.Read(ref _first.Next) is null;

    /// <summary>For a consumer that polls by itself: see <see cref="TrySleep"/>.</summary>
    public int Descriptor => _wakeup.Descriptor;

    /// <summary>Any thread. Never blocks.</summary>
    /// <param name="canWait">The item can wait until the consumer wakes up for another reason.</param>
    public void Add(T item, bool canWait = false)
    {
        Link link = NewLink();
        link.Item = item;
        Interlocked.Increment(ref _count);
        Link previous = Interlocked.Exchange(ref _last, link);
        Interlocked.Exchange(ref previous.Next, link);

        // Later items were out of the consumer's reach until now, and may have woken it in vain.
        if (!canWait || Volatile.Read(ref _last) != link)
        {
            Wake();
        }
    }

    /// <summary>Wakes up the consumer if it sleeps. Any thread.</summary>
    public void Wake()
    {
        if (Interlocked.Exchange(ref _isAsleep, 0) != 0)
        {
            _wakeup.Signal();
        }
    }

    /// <summary>Consumer only, like everything below.</summary>
    public bool TryTake([MaybeNullWhen(false)] out T item)
    {
        if (Volatile.Read(ref _first.Next) is not { } next)
        {
            item = default;
            return false;
        }

        item = next.Item!;
        next.Item = default;
        Recycle(_first);
        _first = next;
        Interlocked.Decrement(ref _count);
        return true;
    }

    /// <summary>Waits until an item may be there, or the time is up.</summary>
    public void Wait(TimeSpan timeout)
    {
        if (TrySleep())
        {
            _wakeup.Wait(timeout);
        }

        Awake(isSignalled: false);
    }

    /// <summary>Announces a wait. <see cref="Awake"/> must follow.</summary>
    /// <returns>False if an item is waiting. Otherwise the next one makes <see cref="Descriptor"/> readable.</returns>
    public bool TrySleep()
    {
        Interlocked.Exchange(ref _isAsleep, 1);
        return IsEmpty;
    }

    /// <param name="isSignalled"><see cref="Descriptor"/> is readable.</param>
    public void Awake(bool isSignalled)
    {
        Volatile.Write(ref _isAsleep, 0);
        if (isSignalled)
        {
            _wakeup.Reset();
        }
    }

    /// <summary>After the consumer has ended. Items can still be added.</summary>
    public void Dispose() => _wakeup.Dispose();

    private Link NewLink()
    {
        if (Interlocked.Exchange(ref _spare, null) is not { } link)
        {
            return new Link();
        }

        Volatile.Write(ref _spare, link.Next);
        link.Next = null;
        return link;
    }

    private void Recycle(Link link)
    {
        Link? rest = Interlocked.Exchange(ref _spare, null);
        link.Next = rest;
        link.SpareCount = (rest?.SpareCount ?? 0) + 1;
        Volatile.Write(ref _spare, link.SpareCount <= SpareCountMax ? link : rest);
    }

    private sealed class Link
    {
        public T? Item;
        public Link? Next;

        // The length of the spare list from this link on.
        public int SpareCount;
    }
}
