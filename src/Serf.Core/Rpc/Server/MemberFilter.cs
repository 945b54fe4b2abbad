using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Rpc.Server;

/// <summary>
/// The expressions of <c>members-filtered</c>; a member passes if all match
/// (<c>docs/protocol/rpc.md#members-filtered</c>).
/// </summary>
internal static class MemberFilter
{
    /// <summary>Milliseconds for which one filter may occupy the node, which does nothing else
    /// meanwhile.</summary>
    internal const int MillisecondsMax = 2000;

    /// <summary>
    /// Explains a filter that matches no status. Null for any other filter, including an invalid one.
    /// </summary>
    public static string? CheckStatus(ByteString pattern)
    {
        bool isStatus = pattern.IsEmpty
            || !Re2Regex.TryCreate(pattern.Span, anchored: true, out Re2Regex? expression, out _)
            || Array.Exists(
                Enum.GetValues<MemberStatus>(),
                status => expression.Matches(ByteText.ToBytes(status.Label())));
        string shown = GoText.Quote(pattern.Span[..Math.Min(pattern.Length, Limits.NameShownSizeMax)]);
        return isStatus
            ? null
            : $"there is no status {shown}: members are alive, leaving, left, failed or none";
    }

    /// <param name="selected">Not complete after an error.</param>
    /// <returns>Null, or the reason why not all members were checked.</returns>
    public static string? Select(
        in MembersFilteredRequest request, IClientAgent agent, out List<MemberInfo> selected)
    {
        selected = [];
        if (request.Tags.Count > Limits.ExpressionCountMax)
        {
            return "too many expressions";
        }

        Instant end = agent.Clock + TimeSpan.FromMilliseconds(MillisecondsMax);
        List<(Func<MemberInfo, ByteString> Text, Re2Regex Expression)> conditions = [];
        string? error = null;

        // An empty expression for a tag matches only an empty or missing one. An empty status or name matches
        // all.
        foreach ((ByteString key, ByteString pattern) in request.Tags.Entries)
        {
            error ??= Add(member => member.Tags[key.Span], pattern);
        }

        error ??= request.Status.IsEmpty
            ? null
            : Add(static member => ByteString.FromText(member.Status.Label()), request.Status);
        error ??= request.Name.IsEmpty ? null : Add(static member => member.Name, request.Name);
        IReadOnlyList<MemberInfo> members = error is not null ? []
            : request.Pruned ? agent.PrunedMembers()
            : request.Unseen ? agent.MembersOfCluster()
            : agent.Members();
        foreach (MemberInfo member in members)
        {
            error = Lateness();
            if (error is not null)
            {
                break;
            }

            if (conditions.TrueForAll(part => part.Expression.Matches(part.Text(member).Span)))
            {
                selected.Add(member);
            }
        }

        return error;

        string? Add(Func<MemberInfo, ByteString> text, ByteString pattern)
        {
            if (!Re2Regex.TryCreate(pattern.Span, true, out Re2Regex? expression, out string? failure))
            {
                return failure;
            }

            conditions.Add((text, expression));
            return Lateness();
        }

        string? Lateness() => agent.Clock > end ? "the filter takes too long for so many members" : null;
    }
}
