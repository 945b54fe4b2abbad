using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Native.Node;

/// <summary>
/// Joins with each key in turn. The configuration of an application cannot change at the same moment as the cluster's
/// keys, so its first key may be removed already, or not installed yet. Node thread only.
/// </summary>
internal static class KeyTrial
{
    public static void Join(SerfNode node, IReadOnlyList<JoinTarget> targets, CallCompleted onCompleted, Instant now)
    {
        // The members of a node that is not alone can read its primary key.
        Keyring? keyring = node.Swim.AliveCount <= 1 ? node.Swim.Options.Encryption?.Keyring : null;
        int untriedCount = keyring?.Count ?? 0;
        node.BeginJoin(targets, ignoreOld: true, Ended, now);

        void Ended(string? error, int count, Instant end)
        {
            // An unreachable peer says nothing about the key. After the last key, the order is as it was.
            if (keyring is not null
                && error?.Contains(Encryption.Describe(DecryptError.NoKeyFits), StringComparison.OrdinalIgnoreCase)
                    == true
                && keyring.Use(keyring.KeyAt(keyring.Count - 1)) && --untriedCount > 0)
            {
                node.BeginJoin(targets, ignoreOld: true, Ended, end);
            }
            else
            {
                onCompleted(error, count, end);
            }
        }
    }
}
