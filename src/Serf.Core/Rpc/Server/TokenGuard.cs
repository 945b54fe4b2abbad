using System;
using System.Security.Cryptography;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Rpc.Server;

/// <summary>What a token permits. Each value includes the lower ones.</summary>
internal enum ClientAccess : byte
{
    None,
    ReadOnly,
    Full,
}

/// <summary>
/// Slows down token guessing. After a few wrong tokens, every token waits before it is checked, right or
/// wrong. A guesser that does not wait learns nothing, and the number of its connections is limited. The
/// count is shared by all connections, so reconnecting does not reset it. The original has no such limit.
/// </summary>
internal sealed class TokenGuard
{
    /// <summary>
    /// Wrong tokens from all clients together within a short time, after which each token check is delayed.
    /// </summary>
    public const int MissCountMax = 16;

    /// <summary>Wrong tokens that are remembered, so that their repetitions do not count.</summary>
    private const int WrongTokenCountMax = 64;

    // Slows down a client that guesses tokens.
    private static readonly TimeSpan Delay = TimeSpan.FromSeconds(1);

    // Time after which one wrong token is forgotten.
    private static readonly TimeSpan _forgetInterval = TimeSpan.FromSeconds(1);

    private readonly RecentSet<string> _wrongTokens = new(WrongTokenCountMax);
    private int _missCount;
    private Instant _forgottenNext = Instant.Never;

    /// <summary>When a token that arrives now may be checked.</summary>
    public Instant Admission(Instant now)
    {
        Forget(now);
        return _missCount < MissCountMax ? now : now + Delay;
    }

    /// <summary>
    /// Counts a wrong token, unless it was tried recently. A repetition is no guess: it comes from a client
    /// with an outdated token, which must not slow down the others.
    /// </summary>
    /// <returns>True if tokens are delayed from now on.</returns>
    public bool Missed(ReadOnlySpan<byte> token, Instant now)
    {
        if (token.Length <= Limits.SecretFileSizeMax && !_wrongTokens.Add(ByteText.FromBytes(token)))
        {
            return false;
        }

        Forget(now);
        if (_missCount == 0)
        {
            _forgottenNext = now + _forgetInterval;
        }

        // The count stops at the limit. When the guesser has gone, tokens are therefore soon checked without
        // delay again.
        bool hadRoom = _missCount < MissCountMax;
        _missCount += hadRoom ? 1 : 0;
        return hadRoom && _missCount == MissCountMax;
    }

    /// <param name="readOnly">Empty for none.</param>
    public static ClientAccess AccessOf(ReadOnlySpan<byte> given, ByteString full, ByteString readOnly) =>
        IsRight(given, full.Span) ? ClientAccess.Full
        : !readOnly.IsEmpty && IsRight(given, readOnly.Span) ? ClientAccess.ReadOnly
        : ClientAccess.None;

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
            _forgottenNext += _forgetInterval;
        }
    }
}
