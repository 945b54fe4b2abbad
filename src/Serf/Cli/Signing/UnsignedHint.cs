using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cluster.Signing;
using Serf.Primitives;

namespace Serf.Cli.Signing;

/// <summary>Names <c>-sign</c> to the sender of an event that handlers refuse without it.</summary>
internal static class UnsignedHint
{
    public static void Write(CliContext context) => Hint.Write(
        context,
        "nodes that need a signature for this event run no handler without one. Send it with -sign=KEY, "
        + "using a key that their \"signers\" list for its name");

    /// <summary>For a sender that sees no results. Only the settings of its own agent are known.</summary>
    public static void WriteIfNeeded(CliContext context, RpcClient client, ByteString name)
    {
        if (IsProtected(client, name))
        {
            Write(context);
        }
    }

    /// <summary>Whether the agent's own handlers would need a signature for the name.</summary>
    public static bool IsProtected(RpcClient client, ByteString name)
    {
        List<KeyValuePair<string, List<string>>> entries = [];
        try
        {
            if (client.Stats().Find(static section => section.Key == "signers").Value is { } names)
            {
                foreach ((ByteString pattern, _) in names.Entries)
                {
                    entries.Add(new(pattern.ToString(), []));
                }
            }
        }
        catch (RpcClientException)
        {
            // The nodes then say so themselves.
        }

        return new Signers(entries).Of(name) is not null;
    }
}
