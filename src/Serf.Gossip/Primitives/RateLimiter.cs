using System;
using System.Collections.Generic;

namespace Serf.Primitives;

/// <summary>A budget that resets every second.</summary>
internal sealed class RateLimiter(long amount)
{
    private static readonly TimeSpan _window = TimeSpan.FromSeconds(1);
    private Instant _windowEnd = new(long.MinValue);
    private long _left;

    /// <summary>The rest of this second's amount. The caller subtracts what it uses.</summary>
    public ref long Left(Instant now)
    {
        if (now >= _windowEnd)
        {
            _windowEnd = now + _window;
            _left = amount;
        }

        return ref _left;
    }

    /// <summary>Uses one unit, if any is left.</summary>
    public bool TryTake(Instant now) => Left(now) > 0 && _left-- > 0;
}

/// <summary>
/// Limits the messages that other nodes can make this node send: one per second for each name, and a fixed
/// total per second.
/// </summary>
internal sealed class OncePerWindow(int countMax)
{
    private static readonly TimeSpan _window = TimeSpan.FromSeconds(1);
    private readonly HashSet<ByteString> _names = new(ByteString.Comparer);
    private Instant _windowEnd = new(long.MinValue);

    /// <returns>True if the message may be sent. It is then counted as sent.</returns>
    public bool Allows(ByteString name, Instant now)
    {
        if (now >= _windowEnd)
        {
            _names.Clear();
            _windowEnd = now + _window;
        }

        return _names.Count < countMax && _names.Add(name);
    }
}
