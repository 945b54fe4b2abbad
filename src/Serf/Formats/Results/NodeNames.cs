using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;

namespace Serf.Formats.Results;

/// <summary>Reads the values of a flag or an HTTP parameter that takes nodes. Each is a name or a list.</summary>
internal static class NodeNames
{
    private const string Separators = ", \t\r\n";

    public static bool MayBeList(string value) => value.AsSpan().ContainsAny(Separators);

    /// <summary>Splits each value, unless a member has such a name.</summary>
    /// <param name="members">Null leaves lists of names as they are.</param>
    public static List<string> In(List<string> values, IReadOnlyList<RpcMember>? members)
    {
        List<string> names = [];
        foreach (string value in values)
        {
            string[] parts = value.Split(Separators.ToCharArray(), StringSplitOptions.RemoveEmptyEntries);

            // A list without names stays as it is and matches no member: an empty list would select them all.
            bool isList = parts.Length > 0 && members?.Any(member => member.Name.ToString() == value) == false;
            names.AddRange(isList ? parts : [value]);
        }

        HashSet<string> seen = [];
        return names.FindAll(seen.Add);
    }
}
