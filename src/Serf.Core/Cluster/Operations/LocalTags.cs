using System;
using Serf.Cluster.Members;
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

    /// <summary>Replaces the tags. A set that is too long fails at once and changes nothing.</summary>
    /// <param name="needsRelease">Members must still see the release of this node.</param>
    public void BeginSet(Tags tags, bool needsRelease, CallCompleted onCompleted, Instant now)
    {
        string? error = Error(tags, _node.Options)
            ?? (needsRelease && !ProgramRelease.In(Encode(tags)).IsKnown
                ? "Encoded length of tags exceeds limit of 507 bytes for a node with one: handlers"
                : null);
        if (error is null)
        {
            _node.Tags = tags;
            _meta = Encode(tags);

            // The new announcement replaces the one that earlier calls wait for.
            _calls.EndAll(isSent: true);

            // A node that is leaving no longer announces anything, so there is nothing to wait for.
            if (_node.IsAlive && _node.Swim.UpdateMeta(now))
            {
                _calls.Add(onCompleted, now);
                return;
            }
        }

        onCompleted(error, 0, now);
    }

    private static byte[] EncodeMap(Tags tags, SerfOptions options) =>
        TagsCodec.Encode(LifetimeTag.AddTo(tags, options.Lifetime), options.ProtocolVersion);

    private byte[] Encode(Tags tags)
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
