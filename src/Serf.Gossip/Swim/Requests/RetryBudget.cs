using System;
using Serf.Primitives;
using Serf.Swim.FailureDetection;

namespace Serf.Swim.Requests;

/// <summary>
/// A token bucket for all retries and repairs of a node, as in Finagle: it gains a share of each first attempt, and a
/// steady reserve. Both its size and its reserve shrink while the node's timers run late. A token pays for one packet.
/// </summary>
internal sealed class RetryBudget(LocalLag lag)
{
    public const int ConnectionCost = 10;

    // The size of the bucket, its steady gain, and its gain for each first attempt.
    private const double TokenCountMax = 1000 + ProbeTokenCount;
    private const double TokensPerSecond = 200;
    private const double TokensPerRequest = 0.2;

    // The last tokens are for probes alone.
    private const double ProbeTokenCount = 100;

    // The beginning of an overload halves the budget. Beyond it, that shrinks with the square, to one token a second.
    private const double ShareMin = 1 / TokensPerSecond;

    private double _tokenCount = TokenCountMax;
    private Instant _filledAt;

    /// <summary>A request is sent for the first time.</summary>
    public void Deposit() => _tokenCount += TokensPerRequest;

    public bool TryWithdraw(int cost, Instant now, bool isProbe = false)
    {
        double load = lag.Lateness(now) / LocalLag.OverloadLateness;
        double share = Math.Max(1 / (1 + (load * load)), ShareMin);
        double reserve = share * TokensPerSecond * Math.Max((now - _filledAt).TotalSeconds, 0);
        (_tokenCount, _filledAt) = (Math.Min(_tokenCount + reserve, share * TokenCountMax), now);

        // An overdraft is allowed, or packets would never leave enough for a connection.
        if (_tokenCount <= (isProbe ? 0 : share * ProbeTokenCount))
        {
            return false;
        }

        _tokenCount -= cost;
        return true;
    }
}
