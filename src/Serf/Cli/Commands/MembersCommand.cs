using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.RegularExpressions;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary><c>serf members</c>: lists members by name, and their tags by key.</summary>
internal sealed class MembersCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _detailed = flags.AddBool("detailed");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<string> _name = flags.AddText("name");
    private readonly NodeFlag _nodes = new(flags);
    private readonly Flag<string> _role = flags.AddText("role");
    private readonly Flag<string> _status = flags.AddText("status");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");

    public override string Help => $$"""
        Usage: serf members [options]

          Lists the members of the cluster with their address, status and tags, sorted
          by name. The status is alive, leaving, left, failed or none. Filters are
          regular expressions and must match the whole value. Put alternatives in
          parentheses: "(failed|left)". A server that has left and is expected back is
          marked "(stopped)", and a short-lived member "(ephemeral)".

        Options:

          -detailed                 Also show protocol versions, the Serf.Native
                                    release, and when and why a member failed or left.
                                    Default: false.
          -format=text|json         Output format. Default: text.
          -name=EXPRESSION          Filter by name. Default: all.
        {{NodeFlag.Help}}
          -role=EXPRESSION          Deprecated: same as -tag role=EXPRESSION, which it
                                    overrides. Default: all.
          -status=EXPRESSION        Filter by status. Default: all.
          -tag=KEY=EXPRESSION       Filter by tag; a missing tag is treated as an empty
                                    string. May be repeated; all must match.
                                    Default: all.
        {{ConnectionHelp}}

        Examples:

          List members that failed or left:

          $ serf members -status "(failed|left)"

          Print the addresses of the web servers in Europe:

          $ serf members -tag role=web -tag "dc=eu-.*" -format=json |
              jq -r '.members[].addr'
        """;

    protected override int Run(CliContext context)
    {
        if (_role.Value.Length > 0)
        {
            // With JSON the warning goes to stderr, because programs read stdout.
            (_format.Value == "json" ? context.Error : context.Output).Write(
                "Deprecation warning: 'Role' has been replaced with 'Tags'\n");
        }

        List<KeyValuePair<ByteString, ByteString>> tags = ReadPairs(_tags);
        if (_role.Value.Length > 0)
        {
            tags.Add(new(ByteString.FromText("role"), ByteString.FromText(_role.Value)));
        }

        MembersFilteredRequest request = new(
            Tags.From(tags),
            ByteString.FromText(_status.Value),
            ByteString.FromText(_name.Value),
            Release: true);
        using RpcClient client = Connect(context, "Error retrieving members: ");
        List<RpcMember> members;
        try
        {
            members = client.FilterMembers(request, out _);
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            // HashiCorp Serf ends the connection for a bad expression.
            context.Fail(Failure + exception.Message + "\n");
            ByteString[] tagExpressions =
                Array.ConvertAll(request.Tags.Entries.ToArray(), static tag => tag.Value);
            foreach (ByteString expression in (ByteString[])[request.Name, request.Status, .. tagExpressions])
            {
                if (!Re2Regex.TryCreate(expression.Span, anchored: true, out _, out string? error))
                {
                    Hint.Write(context, error);
                }
            }

            return 1;
        }

        List<string> nodes = _nodes.Names(client);
        members = NodeFlag.Select(members, nodes);
        List<string> hints = MemberHints.OfSelection(request, nodes, members, () => client.Members());
        context.Output.Write(MemberList.Format(members, IsJson(_format), _detailed.Value, hasLifetimes: true));
        hints.ForEach(hint => Hint.Write(context, hint));
        return 0;
    }
}
