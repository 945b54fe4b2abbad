using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary><c>serf tags</c>: changes the tags of the agent's node.</summary>
internal sealed class TagsCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<List<string>> _set = flags.AddList("set");
    private readonly Flag<List<string>> _delete = flags.AddList("delete");

    public override string Help => $$"""
        Usage: serf tags [options]

          Changes the tags of the local node. The other members receive a member-update
          event. Specify -set, -delete or both. If you set and delete the same tag, it
          is set.

        Options:

          -set=KEY=VALUE            Add or change a tag. May be repeated. Default: none.
          -delete=KEY               Remove a tag if it exists. May be repeated.
                                    Default: none.
        {{ConnectionHelp}}

        Examples:

          Set two tags:

          $ serf tags -set role=web -set build=77

          Set one tag and delete another in a single update:

          $ serf tags -set state=ready -delete draining
        """;

    protected override bool MayNameOwnNode => HasNodeArgument;

    protected override int Run(CliContext context)
    {
        if (_set.Value.Count == 0 && _delete.Value.Count == 0)
        {
            throw Misuse("At least one of -set and -delete must be given");
        }

        using RpcClient client = Connect(context, "Error setting tags: ");
        NameRemoteNode(context, client);
        RequireOwnNode(client, "change", _delete.IsSet ? ". If it is another key, repeat -delete for it" : "");
        RefusePairs(client);
        client.Call(RpcCommands.Tags, new TagsRequest(
            Tags.From(ReadPairs(_set)), _delete.Value.ConvertAll(ByteString.FromText)));
        context.Output.Write("Successfully updated agent tags\n");
        return 0;
    }

    // A file or a client can give a tag such a key.
    private void RefusePairs(RpcClient client)
    {
        foreach (string key in _delete.Value.FindAll(static key => key.Contains('=', StringComparison.Ordinal)))
        {
            if (client.Stat("tags", ByteString.FromText(key).Span) is null)
            {
                throw Misuse($"-delete takes only the key of a tag. Write -delete={ShellWord.Of(key.Split('=')[0])}");
            }
        }
    }
}
