using System;
using System.Security.Cryptography;
using Serf.Primitives;

namespace Serf.Rpc;

/// <summary>
/// Slows down token guessing. After a few wrong tokens, every token waits before it is checked, right or
/// wrong. A guesser that does not wait learns nothing, and the number of its connections is limited. The
/// count is shared by all connections, so reconnecting does not reset it. The original has no such limit.
/// </summary>
public sealed class TokenGuard
{
    private static readonly TimeSpan Pause = TimeSpan.FromSeconds(1);

    // Time after which one wrong token is forgotten.
    private static readonly TimeSpan ForgetInterval = TimeSpan.FromSeconds(1);

    private int _missCount;
    private Instant _forgottenNext = Instant.Never;

    /// <summary>When a token that arrives now may be checked.</summary>
    public Instant Admission(Instant now)
    {
        Forget(now);
        return _missCount < Limits.RpcTokenMissCountMax ? now : now + Pause;
    }

    /// <summary>Counts a wrong token.</summary>
    /// <returns>True if tokens are delayed from now on.</returns>
    public bool Missed(Instant now)
    {
        Forget(now);
        if (_missCount == 0)
        {
            _forgottenNext = now + ForgetInterval;
        }

        // The count stops at the limit. When the guesser has gone, tokens are therefore soon checked without
        // delay again.
        bool hadRoom = _missCount < Limits.RpcTokenMissCountMax;
        _missCount += hadRoom ? 1 : 0;
        return hadRoom && _missCount == Limits.RpcTokenMissCountMax;
    }

    /// <summary>
    /// Compares a token with the right one. Surrounding whitespace is ignored, because files and shells may
    /// add it. A configured token that consists only of whitespace must match exactly.
    /// </summary>
    public static bool IsRight(ReadOnlySpan<byte> given, ReadOnlySpan<byte> expected)
    {
        ReadOnlySpan<byte> bare = expected.Trim(" \t\r\n"u8);
        bool isExact = CryptographicOperations.FixedTimeEquals(given, expected);
        return isExact
            | (!bare.IsEmpty && CryptographicOperations.FixedTimeEquals(given.Trim(" \t\r\n"u8), bare));
    }

    private void Forget(Instant now)
    {
        while (_missCount > 0 && _forgottenNext <= now)
        {
            _missCount--;
            _forgottenNext += ForgetInterval;
        }
    }
}
