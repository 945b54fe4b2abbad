using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;

namespace Serf.Cli;

/// <summary>The results of one batch.</summary>
/// <param name="Failed">Nodes that failed or did not respond. Excludes nodes without a handler.</param>
/// <param name="NoHandler">Null, or the error if no node of the batch has a handler.</param>
internal sealed record BatchResult(
    int SucceededCount, List<string> Failed, bool IsInterrupted, string? NoHandler)
{
    /// <summary>The nodes among <see cref="Failed"/> that have not received the event.</summary>
    public List<string> Unreached { get; init; } = [];
}

/// <summary>
/// The flags <c>-batch</c>, <c>-failures</c>, <c>-after</c> and <c>-also</c>. Sends an event or query to a
/// few nodes at a time, in name order, and stops when too many fail.
/// </summary>
internal sealed class Rollout(FlagSet flags)
{
    /// <summary>The help text for these flags.</summary>
    public const string Help = """
          -batch=NUMBER             Run on this many nodes at a time: a number or a
                                    percentage, such as 3 or 10%. Default: all at once.
          -failures=NUMBER          Stop -batch when more than this many nodes have
                                    failed. Default: 0.
          -after=NODE               Resume -batch after this node name. Default: none.
          -also=NODE                Include this earlier node when resuming with -after.
                                    May be repeated. Default: none.
        """;

    // Encoding overhead per name in a message, in bytes.
    private const int NameOverhead = 3;

    private readonly Flag<string> _batch = flags.AddText("batch");
    private readonly Flag<long> _failures = flags.AddInt("failures");
    private readonly Flag<string> _after = flags.AddText("after");
    private readonly Flag<List<string>> _also = flags.AddList("also");

    /// <summary>Whether the command works in batches.</summary>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public bool IsWanted()
    {
        bool needsBatch = _failures.IsSet || _after.IsSet || _also.IsSet;
        string? fault = !_batch.IsSet ? (needsBatch ? "-failures, -after and -also need -batch." : null)
            : _also.IsSet && !_after.IsSet ? "-also needs -after."
            : _failures.Value < 0 ? "-failures must not be negative."
            : SizeOf(1) == 0 ? $"Invalid value for -batch: '{_batch.Value}'. Examples: 3, 10%"
            : null;
        return fault is null ? _batch.IsSet : throw new CommandException(fault, isUsage: true);
    }

    /// <param name="command">The command line, starting with the command name.</param>
    /// <param name="members">The members that the filters select, including those that are down.</param>
    /// <param name="current">Returns the members that the filters select now.</param>
    /// <param name="nameRoom">Bytes available for names in one message.</param>
    /// <param name="run">Runs one batch.</param>
    /// <returns>The exit code.</returns>
    public int Run(
        CliContext context,
        string[] command,
        List<RpcMember> members,
        Func<List<RpcMember>> current,
        int nameRoom,
        Func<List<ByteString>, BatchResult> run)
    {
        int size = SizeOf(members.FindAll(IsAlive).Count);
        ByteString after = ByteString.FromText(_after.Value);
        KeepUnfinished(members, after);
        List<List<RpcMember>> batches = Divide(members, size, nameRoom, out bool isCut);
        if (isCut)
        {
            Hint.Write(
                context, $"some batches have fewer than {size} nodes: their names must fit into one message");
        }

        int succeededCount = 0;
        List<string> failed = [];
        string? noHandler = null;
        bool isInBatch = false;
        try
        {
            for (int number = 1; members.Count > 0; number++)
            {
                List<ByteString> names = batches[0].ConvertAll(static member => member.Name);
                context.Output.Flush();
                context.Error.Write(
                    VisibleText.Of($"Batch {number} of {number + batches.Count - 1}: {NameList.Of(names)}")
                    + "\n");
                isInBatch = true;
                BatchResult result = run(names);
                isInBatch = false;
                succeededCount += result.SucceededCount;
                noHandler ??= result.NoHandler;

                // A member that was already down can fail only if the event reaches it.
                failed.AddRange(result.Failed.FindAll(name => !result.Unreached.Contains(name)
                    || batches[0].Exists(one => IsAlive(one) && one.Name.ToString() == name)));
                members.RemoveRange(0, names.Count);
                after = names[^1] > after ? names[^1] : after;
                if (result.IsInterrupted || failed.Count > _failures.Value)
                {
                    Report(context, command, succeededCount, failed, members, after);
                    return 1;
                }

                members = members.Count == 0 ? members : Refreshed(context, members, current());
                batches = Divide(members, size, nameRoom, out _);
            }
        }
        catch (RpcClientException fault) when (succeededCount > 0 && !(isInBatch && fault.IsAway))
        {
            // A resume command is safe unless the agent went away during a batch, whose nodes may have begun.
            Report(context, command, succeededCount, failed, members, after);
            throw;
        }

        Report(context, command, succeededCount, failed, members, after);
        bool hasRun = succeededCount + failed.Count > 0;
        context.Error.Write(hasRun ? "" : $"Error: {noHandler ?? "no node has run a handler"}\n");
        return succeededCount > 0 ? 0 : 1;
    }

    /// <summary>Checks the filters, and returns the members that they select.</summary>
    /// <exception cref="CommandException">A filter is invalid.</exception>
    public static List<RpcMember> Select(List<RpcMember> members, EventTarget target)
    {
        foreach (ByteString node in target.Nodes)
        {
            if (!members.Exists(member => member.Name == node))
            {
                List<string> names = members.ConvertAll(static member => member.Name.ToString());
                string meant =
                    NearestName.Of(node.ToString(), names) is { } name ? $"; did you mean '{name}'?" : "";
                throw new CommandException(VisibleText.Of($"Error: no member is named '{node}'{meant}"));
            }
        }

        return target.Fault is { } fault
            ? throw new CommandException("Error: " + fault)
            : Matching(members, target);
    }

    /// <summary>The members that the filters select, whatever their status.</summary>
    public static List<RpcMember> Matching(List<RpcMember> members, EventTarget target) =>
        members.FindAll(member => target.IsEverybody || target.Selects(member.Name, member.Tags));

    public static bool IsAlive(RpcMember member) => member.Status == "alive";

    // A rollout can take hours, during which members come back, change their tags or are reaped. A member
    // that has gone down keeps its old status, so that it counts as a failure.
    private static List<RpcMember> Refreshed(
        CliContext context, List<RpcMember> rest, List<RpcMember> current)
    {
        Dictionary<ByteString, RpcMember> byName = new(ByteString.Comparer);
        current.ForEach(member => byName[member.Name] = member);
        List<RpcMember> gone = rest.FindAll(member => IsAlive(member) && !byName.ContainsKey(member.Name));
        if (gone.Count > 0)
        {
            string names = NameList.Of(gone.ConvertAll(static member => member.Name));
            Hint.Write(context, VisibleText.Of($"these members no longer match and are skipped: {names}"));
        }

        return rest.FindAll(member => byName.ContainsKey(member.Name))
            .ConvertAll(member => IsAlive(member) ? member : byName[member.Name]);
    }

    /// <summary>Members that are down do not count toward the batch size.</summary>
    /// <param name="isCut">A batch has too few live members because of <paramref name="nameRoom"/>.</param>
    private static List<List<RpcMember>> Divide(
        List<RpcMember> members, int size, int nameRoom, out bool isCut)
    {
        List<List<RpcMember>> batches = [[]];
        (int count, int bytes, isCut) = (0, 0, false);
        foreach (RpcMember member in members)
        {
            bytes += member.Name.Length + NameOverhead;
            if (batches[^1].Count > 0 && ((IsAlive(member) && count == size) || bytes > nameRoom))
            {
                batches.Add([]);
                isCut |= count > 0 && count < size;
                (count, bytes) = (0, member.Name.Length + NameOverhead);
            }

            batches[^1].Add(member);
            count += IsAlive(member) ? 1 : 0;
        }

        return batches;
    }

    /// <summary>Sorts the members, and removes those that <c>-after</c> skips.</summary>
    /// <exception cref="CommandException">A name is unknown, or no live member remains.</exception>
    private void KeepUnfinished(List<RpcMember> members, ByteString after)
    {
        members.Sort(static (one, other) => one.Name.CompareTo(other.Name));
        string? unknown = _also.Value.Find(name => !members.Exists(one => one.Name.ToString() == name));
        if (unknown is not null)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: '{unknown}' is not among the selected members; to skip it, remove it from -also"));
        }

        members.RemoveAll(member =>
            _after.IsSet && member.Name <= after && !_also.Value.Contains(member.Name.ToString()));
        if (!members.Exists(IsAlive))
        {
            throw new CommandException("Error: no live member matches the filters");
        }
    }

    /// <returns>0 if the flag is invalid.</returns>
    private int SizeOf(int nodeCount)
    {
        bool isShare = _batch.Value.EndsWith('%');
        string digits = isShare ? _batch.Value[..^1] : _batch.Value;
        return !int.TryParse(digits, NumberStyles.None, null, out int number) || number == 0 ? 0
            : !isShare ? number
            : number > 100 ? 0
            : Math.Max(nodeCount * number / 100, 1);
    }

    /// <param name="rest">The members that have not started.</param>
    /// <param name="last">The last name, in sort order, of the members that have started.</param>
    private void Report(
        CliContext context, string[] command, int succeededCount, List<string> failed, List<RpcMember> rest,
        ByteString last)
    {
        context.Output.Flush();
        string text = $"{succeededCount} of {succeededCount + failed.Count} nodes succeeded"
            + (rest.Count > 0 ? $", {rest.Count} not begun\n" : "\n");
        if (failed.Count + rest.Count > 0)
        {
            List<string> also = [.. failed];
            also.AddRange(
                rest.FindAll(one => one.Name <= last).ConvertAll(static one => one.Name.ToString()));
            string line =
                Line(command, [$"-after={last}", .. also.ConvertAll(static name => "-also=" + name)]);
            text += $"To resume{(failed.Count > 0 ? " and retry the failed nodes" : "")}:\n  {line}\n";
        }

        context.Error.Write(VisibleText.Of(text, hasLines: true));
    }

    // Rebuilds the command line with different flags. Omits the token, which would end up in logs.
    private string Line(string[] command, List<string> added)
    {
        List<string> words = ["serf", command[0]];
        int end = command.Length - flags.Arguments.Length;
        for (int index = 1; index < end && command[index] != "--"; index++)
        {
            string name = command[index].TrimStart('-').Split('=')[0];
            int count = !command[index].Contains('=') && flags.TakesNext(name) ? 2 : 1;
            if (name is not ("rpc-auth" or "after" or "also"))
            {
                words.AddRange(command.AsSpan(index, count));
            }

            index += count - 1;
        }

        words.AddRange(added);
        words.AddRange(
            flags.Arguments[0].StartsWith('-') ? ["--", .. flags.Arguments] : [.. flags.Arguments]);
        return string.Join(' ', words.ConvertAll(Quoted));
    }

    private static string Quoted(string word) => word.Length > 0 && Array.TrueForAll(
        word.ToCharArray(),
        static letter => char.IsAsciiLetterOrDigit(letter) || "-_=.,:/%+@".Contains(letter))
        ? word
        : $"'{word.Replace("'", "'\\''", StringComparison.Ordinal)}'";
}

/// <summary>Names of nodes in one line.</summary>
internal static class NameList
{
    /// <returns><c>web1, web2 and 7 more</c>.</returns>
    public static string Of<T>(List<T> names, int countMax = 10)
    {
        string shown =
            string.Join(", ", names[..Math.Min(names.Count, countMax)].ConvertAll(static name => $"{name}"));
        return names.Count > countMax ? $"{shown} and {names.Count - countMax} more" : shown;
    }
}
