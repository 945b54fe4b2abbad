using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Native.Node;

/// <summary>
/// Calls of one kind that wait, in their order, for the first join and while the core is overloaded. Node thread only.
/// </summary>
internal sealed class WaitingCalls
{
    private static readonly TimeSpan _retryInterval = TimeSpan.FromMilliseconds(2);

    private readonly Queue<Func<Instant, bool>> _calls = new();

    public Instant NextDeadline { get; private set; } = Instant.Never;

    /// <param name="tryBegin">Returns false to be tried again.</param>
    public void Add(Func<Instant, bool> tryBegin, Instant now)
    {
        _calls.Enqueue(tryBegin);
        if (_calls.Count == 1)
        {
            Advance(now);
        }
    }

    public void Advance(Instant now)
    {
        while (_calls.TryPeek(out Func<Instant, bool>? tryBegin) && tryBegin(now))
        {
            _calls.Dequeue();
        }

        NextDeadline = _calls.Count == 0 ? Instant.Never : now + _retryInterval;
    }
}
