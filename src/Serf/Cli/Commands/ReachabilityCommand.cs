using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf reachability</c>: compares the members that answer with those that are listed as
/// alive.</summary>
internal sealed class ReachabilityCommand(FlagSet flags) : ClientCommand(flags)
{
    private const string FalseFailures =
        "This could mean Serf is detecting false-failures due to a misconfiguration or network issue.\n";

    private const string LostPackets =
        "This could mean Serf gossip packets are being lost due to a misconfiguration or network issue.\n";

    private const string Duplicates =
        "Duplicate responses means there is a misconfiguration. Verify that node names are unique.\n";

    private const string Troubleshooting = """

        Troubleshooting tips:
        * Ensure that the bind addr:port is accessible by all other nodes
        * If an advertise address is set, ensure it routes to the bind address
        * Check that no nodes are behind a NAT
        * If nodes are behind firewalls or iptables, check that Serf traffic is permitted (UDP and TCP)
        * Verify networking equipment is functional

        """;

    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly Flag<bool> _verbose = flags.AddBool("verbose");

    public override string Help => $$"""
        Usage: serf reachability [options]

          Tests the network by asking every member for an ack and comparing the replies
          with the list of live members. A mismatch indicates a network or configuration
          problem, and the command exits with 1.

        Options:

          -format=text|json         Output format; json is printed at the end.
                                    Default: text.
          -verbose                  Print each ack and the duration of the test. Text
                                    output only. Default: false.
        {{ConnectionHelp}}

        Examples:

          Show which members respond:

          $ serf reachability -verbose

          List the members that this node cannot reach:

          $ serf reachability -format=json | jq .missing
        """;

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        using RpcClient client = Connect(context, "Error getting members: ");
        using Interrupt interrupt = new(client.Interrupt);
        try
        {
            Trial trial = new(context, client.Members(), isJson, _verbose.Value);
            trial.CountMembers();
            Failure = "Error sending query: ";
            client.Call(RpcCommands.Query, new QueryRequest
            {
                Name = ByteString.FromText("_serf_ping"), RequestAck = true, Prompt = true,
            });
            trial.Start();
            QueryEnd end = client.FollowQuery(trial.HandleRecord);
            if (end != QueryEnd.Interrupted)
            {
                context.Error.Write(end == QueryEnd.Lost ? RpcClient.QueryLost : "");
                return trial.Judge() == 0 && end == QueryEnd.Done ? 0 : 1;
            }
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            // Reported below.
        }

        throw new CommandException("Test interrupted");
    }

    /// <summary>Counts the acks and compares them with the members.</summary>
    private sealed class Trial(CliContext context, List<RpcMember> members, bool isJson, bool isVerbose)
    {
        private readonly List<string> _live = members
            .FindAll(static member => member.Status == "alive")
            .ConvertAll(static member => member.Name.ToString());

        private readonly HashSet<string> _names = [];
        private readonly List<string> _duplicates = [];
        private int _ackCount;
        private long _begun;
        private long _lastAck;

        public void CountMembers() => Line($"Total members: {members.Count}, live members: {_live.Count}");

        public void Start()
        {
            Line("Starting reachability test...");
            _begun = Environment.TickCount64;
            _lastAck = _begun;
        }

        public void HandleRecord(QueryRecord record)
        {
            if (record.Kind != RpcNames.Ack)
            {
                return;
            }

            string from = record.From.ToString();
            _ackCount++;
            _lastAck = Environment.TickCount64;
            if (isVerbose)
            {
                Line("\tAck from '" + VisibleText.Of(from) + "'");
            }

            if (!_names.Add(from))
            {
                _duplicates.Add(from);
                Line("Duplicate response from '" + VisibleText.Of(from) + "'");
            }
        }

        /// <returns>Exit code.</returns>
        public int Judge()
        {
            bool isGood = _ackCount == _live.Count && _duplicates.Count == 0;
            List<string> missing = Without(_live, _names);
            List<string> unexpected = Without(_names, [.. _live]);

            // Scripts get exactly the output of HashiCorp Serf.
            if (_live.Count == 1 && context.IsTerminal)
            {
                Hint.Write(context, "this node is the only live member, so the network was not tested");
            }

            if (!isJson)
            {
                Report(missing, unexpected);
                return isGood ? 0 : 1;
            }

            // HashiCorp Serf has no JSON here.
            JsonWriter json = new(isIndented: true);
            json.BeginObject().Key("reachable"u8).Bool(isGood);
            json.Number("members"u8, members.Count).Number("live"u8, _live.Count);
            json.Number("acks"u8, _ackCount);
            json.Key("missing"u8).Texts(missing);
            json.Key("not_live"u8).Texts(unexpected);
            json.Key("duplicates"u8).Texts(_duplicates);
            context.Output.Write(json.EndObject() + "\n");
            return isGood ? 0 : 1;
        }

        private void Report(List<string> missing, List<string> unexpected)
        {
            if (isVerbose)
            {
                double total = (Environment.TickCount64 - _begun) / 1000.0;
                double last = (_lastAck - _begun) / 1000.0;
                Line($"Query time: {total:F2} sec, time to last response: {last:F2} sec");
            }

            context.Output.Write(_duplicates.Count > 0 ? Duplicates : "");
            if (_ackCount == _live.Count)
            {
                Line("Successfully contacted all live nodes");
                return;
            }

            bool isLess = _ackCount < _live.Count;
            Line(isLess
                ? "Received less acks than live nodes! Missing acks from:"
                : "Received more acks than live nodes! Acks from non-live nodes:");
            foreach (string name in isLess ? missing : unexpected)
            {
                Line("\t" + VisibleText.Of(name));
            }

            context.Output.Write((isLess ? LostPackets : FalseFailures) + Troubleshooting);
        }

        private void Line(string text) => context.Output.Write(isJson ? "" : text + "\n");

        private static List<string> Without(IEnumerable<string> names, HashSet<string> others)
        {
            List<string> ordered = [.. names];
            ordered.RemoveAll(others.Contains);
            ordered.Sort(StringComparer.Ordinal);
            return ordered;
        }
    }
}
