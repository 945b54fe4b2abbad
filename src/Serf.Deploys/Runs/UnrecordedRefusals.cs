using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;

namespace Serf.Deploys.Runs;

/// <summary>
/// Reports the commands that a full disk has refused. The next agent knows nothing of them, and refuses only those
/// that were signed before its start. So a report waits until this node's clock has passed the time of signing.
/// </summary>
internal sealed class UnrecordedRefusals(NodeContext node) : NodePart(node)
{
    private const int CountMax = 64;

    // The system clock may be set meanwhile.
    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(100);

    private readonly List<UserEvent> _waiting = [];

    public void Add(UserEvent command, Instant now)
    {
        if (_waiting.Count < CountMax && IsAhead(command))
        {
            _waiting.Add(command);
            DueAt = Instant.Min(DueAt, now + _interval);
        }
        else
        {
            Node.Effects.Refused(command);
        }
    }

    public override void Advance(Instant now)
    {
        // Once the store has a command, its signature is recorded, and its delivery reports the refusal.
        _waiting.RemoveAll(static command => command.IsStored);
        List<UserEvent> due = _waiting.FindAll(command => !IsAhead(command));
        _waiting.RemoveAll(due.Contains);
        DueAt = _waiting.Count == 0 ? Instant.Never : now + _interval;
        due.ForEach(Node.Effects.Refused);
    }

    // No agent starts a command that is further ahead than its time limit.
    private bool IsAhead(UserEvent command) => command.Signature is { } signature
        && signature.SignedAt - Node.WallTime is >= 0 and long lead && lead <= signature.ExpiresAt - signature.SignedAt;
}
