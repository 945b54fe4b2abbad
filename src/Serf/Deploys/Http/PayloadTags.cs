using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Deploys.Kept;
using Serf.Http;
using Serf.Primitives;
using Serf.Rpc.Server;
using Serf.Wire.Messages;

namespace Serf.Deploys.Http;

/// <summary>
/// Hides the tags of kept events, which show their payloads, from a caller who could not send those events
/// (<c>docs/protocol/http.md#monitoring-without-a-token</c>).
/// </summary>
internal sealed class PayloadTags(IClientAgent agent, HttpCaller caller)
{
    private static readonly ByteString _prefix = ByteString.FromText(KeptEntry.TagPrefix);
    private static readonly ByteString _hidden = ByteString.FromText("...");

    /// <summary>With filters, a caller could find a value out letter by letter.</summary>
    /// <returns>Null if the caller may see all these tags.</returns>
    public HttpError? CheckFilters(Tags filters)
    {
        foreach ((ByteString key, _) in filters.Entries)
        {
            if (IsHidden(key))
            {
                return HttpGate.NeedsToken;
            }
        }

        return null;
    }

    public MemberInfo HideIn(MemberInfo member)
    {
        if (CheckFilters(member.Tags) is null)
        {
            return member;
        }

        List<KeyValuePair<ByteString, ByteString>> tags = [];
        foreach ((ByteString key, ByteString value) in member.Tags.Entries)
        {
            tags.Add(new(key, IsHidden(key) ? _hidden : value));
        }

        return member with { Tags = Tags.From(tags) };
    }

    private bool IsHidden(ByteString key)
    {
        if (caller >= HttpCaller.Reader || !key.Span.StartsWith(_prefix.Span))
        {
            return false;
        }

        // The tag of a deploy shows a label.
        ByteString name = ByteString.Copy(key.Span[_prefix.Length..]);
        if (agent.Deploys?.Kept.Table.Find(name)?.IsDeploy == true)
        {
            return false;
        }

        return caller != HttpCaller.Local || agent.NeedsSignature(name);
    }
}
