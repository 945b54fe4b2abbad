using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Parsing;

/// <summary>
/// <c>run</c>, <c>event</c> and <c>query</c> match a filter anywhere in a value, and other commands match the whole
/// value. Scripts rely on that, but a person is asked which is meant.
/// </summary>
internal static class AmbiguousFilter
{
    private static readonly SearchValues<byte> _operators = SearchValues.Create("^$|()[]{}*+?\\"u8);

    /// <exception cref="CommandException">A plain word matches both a whole value and a longer one.</exception>
    public static void Refuse(CliContext context, EventTarget target, Func<RpcClient> connect)
    {
        if (!context.IsTerminal || !target.Filters.Any(static filter => IsPlain(filter.Value)))
        {
            return;
        }

        RpcClient client = connect();
        ClusterSelection selection = new(context, client, target);
        List<RpcMember> members = (MemberHints.MembersOrNull(client) ?? []).FindAll(selection.IsRequired);
        foreach ((ByteString key, ByteString word) in target.Filters.Where(static filter => IsPlain(filter.Value)))
        {
            List<RpcMember> longer = members.FindAll(
                one => target.Selects(one.Name, one.Tags) && one.Tags[key.Span].Length > word.Length);
            if (longer.Count == 0 || !members.Exists(one => one.Tags[key.Span] == word))
            {
                continue;
            }

            string Flag(string expression) => "-tag=" + ShellWord.Of($"{key}={expression}");
            throw new CommandException(VisibleText.Of(
                $"Error: {Flag($"{word}")} also selects longer values such as '{longer[0].Tags[key.Span]}' "
                + $"({NameList.Of(longer.ConvertAll(static one => one.Name))}). For only '{word}', write "
                + $"{Flag($"^{word}$")}. For all of them, write {Flag($".*{word}.*")}"));
        }
    }

    // A dot is usually meant as itself, as in a version.
    private static bool IsPlain(ByteString expression) =>
        !expression.IsEmpty && !expression.Span.ContainsAny(_operators);
}
