using System;
using System.Collections.Generic;
using Serf.Deploys.Rpc;
using Serf.Deploys.Turns;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>When a connection must renew its claim to a turn, and which replies belong to that.</summary>
internal sealed class HeldClaim
{
    private ClaimRequest? _request;
    private long _renewAt;

    /// <summary>The numbers of the renewals whose replies have not come.</summary>
    public HashSet<ulong> Renewals { get; init; } = [];

    /// <returns>False if the agent holds this claim already, and it needs no renewal yet.</returns>
    public bool Replace(ClaimRequest request)
    {
        if (!request.Claim.AsSpan().SequenceEqual(_request?.Claim))
        {
            (_request, _renewAt) = (request, 0);
        }

        return TakeDue() is not null;
    }

    /// <returns>Null unless a renewal is to be sent now.</returns>
    public ClaimRequest? TakeDue()
    {
        if (_request is null || Environment.TickCount64 < _renewAt)
        {
            return null;
        }

        _renewAt = Environment.TickCount64 + (long)TurnClaim.RenewalInterval.TotalMilliseconds;
        return _request;
    }
}
