using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Top;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Cli.Formatting;

/// <summary>
/// Tells since when the members are missing that have failed a command, and how to remove them or go on without them.
/// </summary>
internal static class MissingHints
{
    private const int MemberCountMax = 5;

    /// <summary>Asks the agent about the members, and writes the hints.</summary>
    /// <param name="isMeant">Selects among the members that are not alive.</param>
    /// <param name="remedy">How to go on without them, such as <c>use -force</c>; null if there is no way.</param>
    public static void Write(CliContext context, RpcClient client, Predicate<RpcMember> isMeant, string? remedy)
    {
        try
        {
            long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
            Lines(client.MembersOfCluster(), isMeant, remedy, now).ForEach(line => Hint.Write(context, line));
        }
        catch (RpcClientException)
        {
            // The command's own error matters more than the loss of the agent after it.
        }
    }

    /// <inheritdoc cref="Write(CliContext, RpcClient, Predicate{RpcMember}, string)"/>
    public static void Write(CliContext context, RpcClient client, List<string> names, string? remedy)
    {
        HashSet<string> meant = [.. names];
        if (meant.Count > 0)
        {
            Write(context, client, member => meant.Contains(member.Name.ToString()), remedy);
        }
    }

    /// <param name="members">All members.</param>
    /// <param name="now">Milliseconds since 1970.</param>
    /// <returns>Visible text. The members that have been missing longest come first.</returns>
    public static List<string> Lines(List<RpcMember> members, Predicate<RpcMember> isMeant, string? remedy, long now)
    {
        List<RpcMember> missing = members.FindAll(member => !ClusterSelection.IsAlive(member) && isMeant(member));
        if (missing.Count == 0)
        {
            return [];
        }

        missing.Sort(static (left, right) =>
            left.Since == right.Since ? left.Name.CompareTo(right.Name) : left.Since.CompareTo(right.Since));
        List<string> lines = missing[..Math.Min(missing.Count, MemberCountMax)].ConvertAll(one => Since(one, now));
        if (missing.Count > MemberCountMax)
        {
            lines.Add($"{missing.Count - MemberCountMax} more are missing; see 'serf members -detailed'");
        }

        List<RpcMember> expected = missing.FindAll(static member => member.IsExpected);
        if (expected.Count(static member => member.Status == "failed") > 1
            && members.Count(ClusterSelection.IsAlive) == 1)
        {
            lines.Add("this node sees no other live member, so it may be the one that is cut off");
        }

        if (expected.Count > 0)
        {
            lines.Add(expected is [RpcMember only]
                ? $"if {only.Name} is gone for good, remove it: serf force-leave -prune {ArgumentOf(only)}"
                : "remove each one that is gone for good: serf force-leave -prune NAME");
        }

        lines.AddRange(remedy is null ? [] : [$"to go on without {(missing.Count == 1 ? "it" : "them")}, {remedy}"]);
        return lines.ConvertAll(static line => VisibleText.Of(line));
    }

    /// <summary>Nodes without a lifetime get no hint, because HashiCorp Serf prints none.</summary>
    /// <param name="members">All members, before the agent leaves.</param>
    /// <returns>Visible text; null unless members are expected back and none is up to hear of the leave.</returns>
    public static string? OfUnheardLeave(List<RpcMember> members) =>
        members.FindAll(ClusterSelection.IsAlive) is [{ Lifetime: not NodeLifetime.Ephemeral } self]
        && members.Exists(member => member.IsExpected && member.Name != self.Name
            && (self.Lifetime == NodeLifetime.Lasting || member.Lifetime == NodeLifetime.Lasting))
            ? VisibleText.Of(
                "no other member is up, so none has learned of this leave, and they will count this node as down. "
                + $"When one is back, run there: serf force-leave -prune {ArgumentOf(self)}")
            : null;

    private static string Since(RpcMember member, long now)
    {
        // Until a leave is over, the time is that of the join.
        if (member.Since == 0 || member.Status == "leaving")
        {
            return $"{member.Name} is missing ({member.Condition}); the agent does not know since when";
        }

        string time = Timestamps.TimeOf(member.Since).ToString("yyyy-MM-dd HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        string age = TopLayout.Age(member.Since, now);
        return $"{member.Name} has been missing since {time} ({member.Condition} {age} ago)";
    }

    private static string ArgumentOf(RpcMember member) =>
        (member.Name.Span.StartsWith("-"u8) ? "-- " : "") + ShellWord.Of(member.Name.ToString());
}
