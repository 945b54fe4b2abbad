using System;
using System.Buffers;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Parsing;

/// <summary>
/// <c>serf run</c> matches a filter anywhere in a value, while <c>members</c> and <c>deploy</c> match the whole value.
/// Scripts rely on that, but a person at a prompt is asked which is meant.
/// </summary>
internal static class AmbiguousFilter
{
    private static readonly SearchValues<byte> _operators = SearchValues.Create("^$|()[]{}*+?\\"u8);

    /// <exception cref="CommandException">A plain word matches both a whole value and a longer one.</exception>
    public static void RefuseAtPrompt(CliContext context, ClusterSelection selection, List<RpcMember> all)
    {
        if (!context.IsTerminal || !Callers.HaveTyped("-tag", context.Environment))
        {
            return;
        }

        EventTarget target = selection.Target;
        List<RpcMember> members = all.FindAll(selection.IsRequired);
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
