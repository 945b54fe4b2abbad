using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cluster.Members;

namespace Serf.Cli.Parsing;

/// <summary>The flag <c>-node</c> of a command that lists or asks members.</summary>
internal sealed class NodeFlag(FlagSet flags)
{
    /// <summary>The help text for a command that lists members.</summary>
    public const string Help = """
          -node=NODE                Select only this node. May be repeated, or be a list
                                    with commas. Default: all nodes.
        """;

    private readonly Flag<List<string>> _values = flags.AddList("node");

    public bool IsSet => _values.IsSet;

    /// <summary>Keeps the members that have one of these names.</summary>
    /// <param name="names">Empty for all members.</param>
    public static List<RpcMember> Select(List<RpcMember> members, List<string> names)
    {
        HashSet<string> wanted = [.. names];
        return wanted.Count == 0 ? members : members.FindAll(member => wanted.Contains(member.Name.ToString()));
    }

    /// <returns>Empty without the flag.</returns>
    public List<string> Names(RpcClient client) => TargetFlags.ReadNames(_values.Value, client);
}
