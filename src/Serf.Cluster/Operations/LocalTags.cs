using System;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Swim.Gossip.Eager;
using Serf.Wire.Messages;

namespace Serf.Cluster.Operations;

/// <summary>
/// The tags of this node, as its metadata carries them (<c>docs/protocol/cluster.md#tags</c>).
/// </summary>
internal sealed class LocalTags
{
    private const string TooLong = "Encoded length of tags exceeds limit of 512 bytes";

    private readonly NodeContext _node;
    private readonly BroadcastWaiters _calls;
    private SignerSummary _signers;
    private byte[] _meta;

    public LocalTags(NodeContext node, BroadcastWaiters calls)
    {
        _node = node;
        _calls = calls;
        _meta = Encode(node.Tags);
    }

    public ReadOnlySpan<byte> Meta => _meta;

    /// <returns>Null, or the reason why the tags are refused.</returns>
    public static string? Error(Tags tags, SerfOptions options) =>
        EncodeMap(tags, options).Length > Limits.MetaSizeMax ? TooLong : null;

    /// <returns>Null, or the error with which <see cref="BeginSet"/> would fail at once.</returns>
    public string? RefusalOf(Tags tags, bool needsRelease) => Error(tags, _node.Options)
        ?? (needsRelease && !ProgramRelease.In(Encode(tags)).IsKnown
            ? "Encoded length of tags exceeds limit of 507 bytes for a node with one: handlers"
            : null);

    /// <summary>Replaces the tags. A set that is too long fails at once and changes nothing.</summary>
    /// <param name="needsRelease">Members must still see the release of this node.</param>
    public void BeginSet(Tags tags, bool needsRelease, CallCompleted onCompleted, Instant now)
    {
        string? error = RefusalOf(tags, needsRelease);
        if (error is null)
        {
            _node.Tags = tags;
            if (Announce(now))
            {
                _calls.Add(onCompleted, now);
                return;
            }
        }

        onCompleted(error, 0, now);
    }

    public void SetSigners(SignerSummary signers, Instant now)
    {
        _signers = signers;
        if (!Encode(_node.Tags).AsSpan().SequenceEqual(_meta))
        {
            _ = Announce(now);
        }
    }

    private static byte[] EncodeMap(Tags tags, SerfOptions options) =>
        TagsCodec.Encode(LifetimeTag.AddTo(tags, options.Lifetime), options.ProtocolVersion);

    /// <returns>Whether there is an announcement to wait for. A node that is leaving makes none.</returns>
    private bool Announce(Instant now)
    {
        _meta = Encode(_node.Tags);

        // The new announcement replaces the one that earlier calls wait for.
        _calls.EndAll(isSent: true);
        return _node.IsAlive && _node.Swim.UpdateMeta(now);
    }

    // The summary only helps senders, so it never takes the room of the user's tags or of the release.
    private byte[] Encode(Tags tags)
    {
        foreach (SignerSummary summary in (SignerSummary[])[_signers, _signers.WithoutHints()])
        {
            byte[] meta = EncodeWithRelease(summary.AddTo(tags));
            if (ProgramRelease.In(meta).IsKnown)
            {
                return meta;
            }
        }

        return EncodeWithRelease(tags);
    }

    private byte[] EncodeWithRelease(Tags tags)
    {
        byte[] meta = EncodeMap(tags, _node.Options);
        if (!TagsCodec.HasMap(meta))
        {
            return meta;
        }

        meta = _node.Options.AnnouncedRelease.AddTo(meta);
        return _node.Swim.Options.EagerGossip ? EagerFlag.AddTo(meta) : meta;
    }
}
