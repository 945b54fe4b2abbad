using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// Joins with each key in turn. The configuration of an application cannot change at the same moment as the cluster's
/// keys, so its first key may be removed already, or not installed yet. Node thread only.
/// </summary>
internal sealed class KeyTrial(SerfNode node)
{
    // All joins share the primary key, so they take turns.
    private readonly Queue<Action<Instant>> _joins = new();

    /// <summary>The keys are being tried on one of the last peers.</summary>
    public bool IsRejoining { get; private set; }

    private bool IsAlone => node.Swim.AliveCount <= 1;

    /// <param name="isConfigured">
    /// The node is looking for its cluster. Any members that it has may have started with the same wrong key.
    /// </param>
    public void Join(IReadOnlyList<JoinTarget> targets, bool isConfigured, CallCompleted onCompleted, Instant now)
    {
        _joins.Enqueue(at => Begin(targets, isConfigured, onCompleted, at));
        if (_joins.Count == 1)
        {
            _joins.Peek()(now);
        }
    }

    /// <summary>The node has dialed one of its last peers, with the primary key only.</summary>
    public void OnRejoinFailed(NodeAddress peer, string error, Instant now)
    {
        if (IsWrongKey(error) && IsAlone && !IsRejoining && node.Swim.Options.Encryption?.Keyring.Count > 1)
        {
            IsRejoining = true;
            Join([new(peer.ToString(), peer, null)], isConfigured: false, (_, _, _) => IsRejoining = false, now);
        }
    }

    // An unreachable peer says nothing about the key.
    private static bool IsWrongKey(string error) =>
        error.Contains(Encryption.Describe(DecryptError.NoKeyFits), StringComparison.OrdinalIgnoreCase);

    private void Begin(IReadOnlyList<JoinTarget> targets, bool isConfigured, CallCompleted onCompleted, Instant now)
    {
        Keyring keyring = node.Swim.Options.Encryption?.Keyring ?? new();
        List<byte[]> keys = [.. Enumerable.Range(0, keyring.Count).Select(index => keyring.KeyAt(index).ToArray())];
        (int Index, string? Error, int Count) best = (0, null, -1);
        int tried = 0;
        bool isRefused = false;
        bool mayChange = IsAlone;
        Try(now);

        void Try(Instant at)
        {
            isRefused = false;
            node.BeginJoin(targets, ignoreOld: true, Ended, at, error => isRefused |= IsWrongKey(error));
        }

        void Ended(string? error, int count, Instant end)
        {
            // If each key is refused somewhere, the one that most targets accept stays.
            best = count > best.Count || (count == best.Count && !isRefused) ? (tried, error, count) : best;

            // A configured join that fails is repeated for ever, and must not disturb a member each time.
            mayChange |= isConfigured && error is null;
            if (isRefused && mayChange && tried + 1 < keys.Count && keyring.Use(keys[++tried]))
            {
                Try(end);
                return;
            }

            _ = tried > 0 && keyring.Use(keys[best.Index]);
            _joins.Dequeue();
            if (_joins.TryPeek(out Action<Instant>? next))
            {
                next(end);
            }

            onCompleted(best.Error, best.Count, end);
        }
    }
}
