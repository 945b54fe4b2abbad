using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;
using Serf.Setup.Node;

namespace Serf.Setup.Commands;

/// <summary><c>serf join</c>: makes the agent join a cluster.</summary>
internal sealed class JoinCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _ephemeral = flags.AddBool("ephemeral");
    private readonly Flag<bool> _noSigners = flags.AddBool("no-signers");
    private readonly Flag<bool> _replay = flags.AddBool("replay");
    private readonly SetupFlags _setup = new(flags);
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout", TimeSpan.FromMinutes(1));

    public override string Help => $$"""
        Usage: serf join [options] ADDRESS ... | TOKEN

          Joins the agent to a cluster by contacting one or more existing members. The
          agent tries every address, but only one needs to respond. An address is HOST
          or HOST:PORT; the port defaults to the agent's own gossip port. You can also
          pass a comma-separated list of addresses.

          With a token from "serf invite", sets this host up as a new node instead, as
          "serf init" does for the first one. "-" reads the token from stdin. The
          options from -add-handler to -timeout apply only then. Whoever may use "serf
          run" on the inviting node may then use it here too. On a node of that
          cluster, applies the options, and uses the token only to renew an old key.
          An empty value, as in -advertise=, clears an option.

        Options:

        {{SetupFlags.Help}}
          -ephemeral                This node is short-lived, like a CI runner: once it
                                    stops, nobody waits for it. Default: false.
          -no-signers               Do not take over who may use "serf run", nor the
                                    open names, from the inviting node. Default: false.
          -timeout=TIME             How long to try the inviting node. Default: 1m.
          -replay                   Also deliver recent user events from before the
                                    join. Default: false.
        {{ConnectionHelp}}

        Examples:

          Set this host up with a token from a member:

          $ ssh web1 serf invite | serf join -

          Join through one member:

          $ serf join 10.0.1.5

          Join through either of two members and catch up on events:

          $ serf join -replay 10.0.1.5:7946 10.0.1.6:7946
        """;

    protected override bool FailsOnStderr => HasToken;

    private bool HasToken =>
        Flags.Arguments is [string first, ..] && (first == "-" || InviteToken.Resembles(TextFile.Bare(first)));

    protected override string FirstArgument => "the address or token";

    protected override int Run(CliContext context)
    {
        if (Flags.Arguments.IsEmpty)
        {
            throw _setup.IsAnySet
                ? new CommandException("Error: The token is missing. To read it from stdin, end the command with -")
                : Misuse("At least one address to join must be specified.");
        }

        if (HasToken)
        {
            Array.ForEach(Flags.Arguments.ToArray(), context.HideArgument);
            return JoinWithToken(context);
        }

        // As an address, the token would be printed and logged.
        if (Array.Exists(Flags.Arguments.ToArray(), static word => InviteToken.Resembles(TextFile.Bare(word))))
        {
            throw Misuse("The token must be the only argument.");
        }

        if (_setup.IsAnySet || _timeout.IsSet || _noSigners.IsSet || _ephemeral.IsSet)
        {
            throw Misuse($"These options need a token from \"serf invite\", which begins with {InviteToken.Prefix}");
        }

        List<string> addresses = [.. JoinList.Split(Flags.Arguments.ToArray())];
        using RpcClient client = Connect(context, "Error joining the cluster: ");
        int count = client.Join(new JoinRequest(addresses.ConvertAll(ByteString.FromText), _replay.Value));
        if (count == 0)
        {
            throw new CommandException(Failure + "the agent has reached only itself. "
                + "To join another agent on that host, specify its port: HOST:PORT");
        }

        context.Output.Write($"Successfully joined cluster by contacting {count} nodes.\n");
        return 0;
    }

    private static string ReadToken(CliContext context)
    {
        try
        {
            return SecretText.Resolve("-", context);
        }
        catch (SerfException exception)
        {
            throw new SerfException(
                exception.Message + ". Expected a token; check that 'serf invite' has succeeded on the member");
        }
    }

    private int JoinWithToken(CliContext context)
    {
        if (Flags.Arguments is ["-", _, ..])
        {
            throw Misuse("The token must be the only argument.");
        }

        if (_replay.Value)
        {
            throw Misuse("-replay cannot be combined with a token.");
        }

        Failure = "Error joining the cluster: ";
        string text = Flags.Arguments[0] == "-" ? ReadToken(context) : string.Concat(Flags.Arguments);
        InviteToken token = InviteToken.Parse(text) ?? throw new SerfException(
            "the token is incomplete; copy it again, or run 'serf invite' on a member for a new one");
        new NodeSetup(_setup, context).Join(token, _timeout, inherits: !_noSigners.Value, _ephemeral.Value);
        return 0;
    }
}
