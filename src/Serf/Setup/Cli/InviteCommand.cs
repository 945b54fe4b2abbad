using System;
using System.Collections.Generic;
using System.Linq;
using System.Net;
using System.Threading;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;
using Serf.Setup.Node;

namespace Serf.Setup.Cli;

/// <summary><c>serf invite</c>: makes, lists and cancels the tokens with which new nodes join.</summary>
internal sealed class InviteCommand(FlagSet flags) : ClientCommand(flags)
{
    private const int StartMillisecondsMax = 5000;
    private const int PollMilliseconds = 100;

    private readonly Flag<string> _address = flags.AddText("address");
    private readonly Flag<string> _cancel = flags.AddSecret("cancel");
    private readonly Flag<string> _directory = flags.AddText("dir");
    private readonly Flag<bool> _ephemeral = flags.AddBool("ephemeral");
    private readonly Flag<TimeSpan> _expires = flags.AddDuration("expires", TimeSpan.FromMinutes(15));
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<bool> _list = flags.AddBool("list");
    private readonly Flag<long> _uses = flags.AddInt("uses", 1);

    public static CommandEntry Entry =>
        new("invite", "Print a token with which a new node joins", static flags => new InviteCommand(flags));

    public override string Help => $$"""
        Usage: serf invite [options]

          Prints the command with which a new node joins this encrypted cluster.
          Without a terminal, prints only its token, and the invite's ID to stderr.
          Whoever uses the token first gets the cluster's key. This agent must be
          running at that time.

        Options:

          -address=ADDRESS          Address at which new nodes reach this one.
                                    Default: its advertised address.
          -cancel=ID|TOKEN          Cancel an invite of this node. "-" reads the token
                                    from stdin. Default: none.
          -dir=DIR                  The directory given to "serf init" or "serf join".
                                    Default: none.
          -ephemeral                The new nodes are short-lived: once one stops,
                                    nobody waits for it. Default: false.
          -expires=TIME             How long the token is valid. Default: 15m.
          -format=text|json         Output format. Default: text.
          -list                     List this node's invites. Default: false.
          -uses=NUMBER              Number of nodes that may join. Default: 1.
        {{ConnectionHelp}}

        Examples:

          Add a server:
            $ serf invite | ssh web2 sudo ./serf join -service -root -tag=role=web -

          Let twenty autoscaled machines join at their first boot:
            $ serf invite -ephemeral -uses=20 -expires=2h
        """;

    protected override string? DefaultAddress =>
        _directory.Value.Length > 0 ? NodePlace.In(_directory.Value).RpcAddress : null;

    // The output is often piped to `serf join`, where an error would be taken for a damaged token.
    protected override bool FailsOnStderr => true;

    protected override bool FailsWithoutOutput => true;

    protected override int Run(CliContext context)
    {
        int modeCount = (_list.Value ? 1 : 0) + (_cancel.IsSet ? 1 : 0)
            + (_uses.IsSet || _expires.IsSet || _address.IsSet || _ephemeral.IsSet ? 1 : 0);
        string? misuse = modeCount > 1 ? "-list and -cancel cannot be combined with other options."
            : _cancel is { IsSet: true, Value: "" } ? "-cancel needs a token, or an ID from -list."
            : _uses.Value is < 1 or > InviteToken.UsesMax ? $"-uses must be 1 to {InviteToken.UsesMax}."
            : null;
        if (misuse is not null)
        {
            throw Misuse(misuse);
        }

        bool isJson = IsJson(_format);
        try
        {
            context.Output.Write(Ask(context, isJson));
            return 0;
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            throw new CommandException(
                "Error: this agent cannot invite, because it is HashiCorp Serf or an older Serf.Native");
        }
    }

    private static string Describe(InviteState invite)
    {
        long left = (invite.ExpiresAt - DateTimeOffset.UtcNow.ToUnixTimeMilliseconds()) / 1000;
        string state = invite.State == "open"
            ? $"open for {GoDuration.ToText(TimeSpan.FromSeconds(Math.Max(left, 0)))}"
            : invite.State;
        List<string> names = invite.Admitted.Select(static name => name.ToString()).ToList();
        string users = names.Count == 0 ? "" : " by " + string.Join(", ", names);
        state += invite.IsEphemeral ? "  ephemeral" : "";
        return VisibleText.Of($"{invite.Id}  {state}  {names.Count} of {invite.Uses} used{users}", hasLines: false);
    }

    /// <param name="token">Of a new invite; null for a list.</param>
    private static string Json(IReadOnlyList<InviteState> invites, string? token)
    {
        using JsonWriter json = new(isIndented: true);
        json.BeginObject();
        if (token is not null)
        {
            json.Text("token"u8, token);
        }

        json.Key("invites"u8).BeginArray();
        foreach (InviteState invite in invites)
        {
            json.BeginObject().Text("id"u8, invite.Id).Text("state"u8, invite.State);
            json.Text("expires"u8, Timestamps.Text(invite.ExpiresAt)).Key("ephemeral"u8).Bool(invite.IsEphemeral);
            json.Number("uses"u8, invite.Uses);
            json.Key("admitted"u8).Texts(invite.Admitted.Select(static name => name.ToString())).EndObject();
        }

        return json.EndArray().EndObject() + "\n";
    }

    // It goes to stderr and before the token, so that the output and the last line of a terminal stay the token.
    private static void Introduce(InviteReply reply, CliContext context, bool isRemote)
    {
        if (InviteToken.Parse(reply.Token) is not { } token)
        {
            return;
        }

        context.Error.Write($"Invite {token.InviteId}: new nodes will contact {token.Address}.\n");
        if (HostPort.Read(token.Address, out string host, out ushort port) is null
            && JoinAddress.TryParseLiteral(host, port, out NodeAddress address)
            && IPAddress.IsLoopback(SocketText.EndPoint(address).Address))
        {
            context.Error.Write("Warning: other hosts cannot reach a loopback address. To correct it, run "
                + $"'serf init -advertise=ADDRESS'{(isRemote ? " on that server" : "")}\n");
        }
    }

    // The agent knows its invites only by their IDs.
    private string IdToCancel(CliContext context)
    {
        string text = _cancel.Value == "-" ? SecretText.Resolve("-", context) : _cancel.Value;
        return !text.Contains(InviteToken.Prefix, StringComparison.Ordinal) ? text
            : InviteToken.Parse(text)?.InviteId
                ?? throw new SerfException("the token is incomplete; copy it again, or use its ID from -list");
    }

    // This command often follows the start of the agent in the background.
    private RpcClient AwaitAgent(CliContext context)
    {
        for (long end = Environment.TickCount64 + StartMillisecondsMax; ; Thread.Sleep(PollMilliseconds))
        {
            try
            {
                return Connect(context, "Error: ");
            }
            catch (RpcClientException exception) when (exception.IsAway && Environment.TickCount64 < end
                && !exception.IsDenied)
            {
                // The loop tries again.
            }
        }
    }

    private string Ask(CliContext context, bool isJson)
    {
        Failure = "Error: ";
        string canceled = IdToCancel(context);
        using RpcClient client = AwaitAgent(context);
        if (_ephemeral.Value)
        {
            AgentCheck.Require(client, "-ephemeral");
        }

        int uses = _list.Value || _cancel.IsSet ? 0 : (int)_uses.Value;
        InviteReply reply = client.Invite(
            new InviteRequest(uses, _expires.Value, _address.Value, canceled) { IsEphemeral = _ephemeral.Value });
        if (uses == 0)
        {
            List<InviteState> invites = [.. reply.Invites];
            invites.RemoveAll(invite => _cancel.IsSet && invite.Id != canceled);
            if (invites.Count == 0 && !isJson)
            {
                Hint.Write(context, "this node has no invites; 'serf invite' makes one. Each node lists only its own");
            }

            return isJson
                ? Json(invites, token: null)
                : string.Concat(invites.ConvertAll(static invite => Describe(invite) + "\n"));
        }

        Introduce(reply, context, isRemote: client.Ssh is not null);
        if (isJson)
        {
            return Json(reply.Invites, reply.Token);
        }

        bool needsRoot = client.Ssh is { } ssh
            ? ssh.AgentAddress == NodePlace.Service.RpcAddress
            : context.Environment("SUDO_USER") is not null;
        if (needsRoot && context.IsTerminal)
        {
            // Without them, a new server would become a node in root's home directory, which nothing starts.
            Hint.Write(context, "to install the service too, put -service before the token; for deploys, also -root");
        }

        string sudo = needsRoot ? "sudo " : "";
        string place = uses == 1 ? "the new server" : $"up to {uses} new servers";
        return context.IsTerminal
            ? $"On {place}, within {GoDuration.ToText(_expires.Value)}, run:\n  {sudo}serf join {reply.Token}\n"
            : reply.Token + "\n";
    }
}
