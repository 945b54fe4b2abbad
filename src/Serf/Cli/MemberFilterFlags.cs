using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Rpc;
using Serf.Wire;

namespace Serf.Cli;

/// <summary>The flags <c>-name</c> and <c>-tag</c> of a command that follows members.</summary>
internal sealed class MemberFilterFlags(FlagSet flags)
{
    /// <summary>The part of the help about these flags.</summary>
    public const string Help = """
          -name=EXPRESSION          Only members whose name matches. Default: all.
          -tag=KEY=EXPRESSION       Only members whose tag matches. May be repeated: all
                                    must match. Default: all.
        """;

    private readonly Flag<string> _name = flags.AddText("name");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");

    /// <exception cref="CommandException">An expression is wrong, or matches no status.</exception>
    public MembersFilteredRequest Request(string status)
    {
        List<KeyValuePair<ByteString, ByteString>> tags = Command.ReadPairs(_tags);
        ByteString name = ByteString.FromText(_name.Value);
        ByteString wanted = ByteString.FromText(status);
        List<ByteString> expressions = [name, wanted, .. tags.ConvertAll(tag => tag.Value)];
        foreach (ByteString expression in expressions)
        {
            // An agent of the original ends the connection when it gets a wrong expression.
            if (!Expression.TryCreate(expression.Span, anchored: false, out _, out string? fault))
            {
                throw new CommandException("Error: " + fault);
            }
        }

        return MemberFilter.CheckStatus(wanted) is { } unknown
            ? throw new CommandException("Error: " + unknown)
            : new MembersFilteredRequest(Tags.From(tags), wanted, name);
    }
}
