using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Cluster.Rpc;
using Serf.Deploys.Cli.Rollouts;
using Serf.Formats.Json;
using Serf.Formats.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Commands;

/// <summary><c>serf query</c>: sends a query and prints the answers.</summary>
internal sealed class QueryCommand(FlagSet flags) : ClientCommand(flags)
{
    // A batch ends when its nodes have answered. The limit is for handlers that hang.
    private static readonly TimeSpan _batchTimeout = TimeSpan.FromMinutes(5);

    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly NodeFlag _nodes = new(flags);
    private readonly Flag<List<string>> _tags = flags.AddList("tag");
    private readonly Flag<TimeSpan> _timeout = flags.AddDuration("timeout");
    private readonly Flag<bool> _noAck = flags.AddBool("no-ack");
    private readonly Flag<long> _relayFactor = flags.AddInt("relay-factor");
    private readonly Flag<string> _expect = flags.AddText("expect");
    private readonly RolloutFlags _rollout = new(flags);
    private readonly SignFlag _sign = new(flags);

    public override string Help => $$"""
        Usage: serf query [options] NAME [PAYLOAD]

          Sends a query to the cluster and prints acks and responses as they arrive. A
          node's response is the output of its query handler. The command returns when
          every queried node has responded or the timeout expires. Nodes that did not
          respond are listed on stderr.

          The exit code is 1 if the command is interrupted, the agent exits, or fewer
          nodes respond than -expect requires.

        Options:

          -expect=NUMBER            How many nodes must respond: a number or a
                                    percentage, such as 5 or 90%. Nodes without a
                                    handler are not counted; "alive" also ignores nodes
                                    that are down. Default: none; 100% with -batch.
          -format=text|json         Output format; json is printed at the end.
                                    Default: text.
          -no-ack                   Do not request acks. Default: false.
          -node=NODE                Query only this node. May be repeated, or be a list
                                    with commas. Default: all nodes.
          -relay-factor=NUMBER      Also relay each response through this many other
                                    nodes (0 to 255); helps on lossy networks.
                                    Default: 0.
        {{SignFlag.AutomaticHelp}}
          -tag=KEY=EXPRESSION       Query only nodes with a matching tag. Matches
                                    anywhere in the value; a missing tag is treated as
                                    an empty string. May be repeated; all must match.
                                    Default: all nodes.
          -timeout=TIME             How long to wait, such as 500ms or 10s. Default: a
                                    few seconds, depending on the cluster size; 5m with
                                    -batch.
        {{RolloutFlags.Help}}
        {{ConnectionHelp}}

        Examples:

          Ask every node for its load:

          $ serf query load

          Print the version of each web server as JSON:

          $ serf query -tag 'role=^web$' -timeout=5s -format=json version |
              jq .Responses
        """;

    public override bool TakesPayload => true;

    protected override string FirstArgument => "the query's name";

    protected override int Run(CliContext context)
    {
        Tags tags = Tags.From(ReadPairs(_tags));
        if (Flags.Arguments.Length is 0 or > 2)
        {
            throw Misuse(Flags.Arguments.IsEmpty
                ? "A query name must be specified."
                : "Too many command line arguments. Only a name and payload must be specified.");
        }

        if (_relayFactor.Value is < 0 or > byte.MaxValue)
        {
            throw new CommandException("Relay factor must be between 0 and 255");
        }

        QueryRequest request = new(
            [],
            tags,
            !_noAck.Value,
            (byte)_relayFactor.Value,
            _timeout.Value.Ticks * TimeSpan.NanosecondsPerTick,
            ByteString.FromText(Flags.Arguments[0]),
            Flags.Arguments.Length == 2 ? ByteText.ToBytes(Flags.Arguments[1]) : null,
            Prompt: true,
            Reports: true);
        Expectation? expectation = ExpectFlag.Parse(_expect);
        bool isRollout = _rollout.IsWanted();
        using SigningKey? key = _sign.Open(context, () => SharedClient(context, Failure));
        RpcClient client = SharedClient(context, "Error sending query: ");
        request.FilterNodes = _nodes.Names(client).ConvertAll(ByteString.FromText);
        using SigningKey? atHand = _sign.OpenAtHand(context, client, request.Name, request.Target);
        using Interrupt interrupt = new(client.Interrupt, onAnySignal: isRollout);
        if (_format.Value is not ("text" or "json"))
        {
            throw new CommandException("Invalid format: " + _format.Value);
        }

        if (isRollout)
        {
            return RunBatches(context, client, request, expectation ?? Expectation.All);
        }

        List<RpcMember> selected = [];
        try
        {
            ClusterSelection selection = new(context, client, new(request.FilterNodes, tags));
            if (expectation is { IsShare: true })
            {
                ClusterSelection.AwaitJoin(context, client, _timeout.Value, PollInterval);
                selected = selection.Select(request.Name, isQuery: true).FindAll(selection.IsRequired);
            }

            bool isFiltered = request.FilterNodes.Count + request.FilterTags.Count > 0;
            List<RpcMember> members = isFiltered ? client.Members() : [];
            List<string> hints = MemberHints.OfQuery(request, members);
            _sign.Send(client, request);
            hints.ForEach(hint => Hint.Write(context, hint));
            selection.WarnOfPartialMatches(members);
        }
        catch (RpcClientException) when (client.IsInterrupted)
        {
            return 1;
        }

        return Follow(client, request, expectation, selected, context);
    }

    private int RunBatches(CliContext context, RpcClient client, QueryRequest request, Expectation expected)
    {
        ClusterSelection selection = new(context, client, new(request.FilterNodes, request.FilterTags));
        request.FilterTags = Tags.Empty;
        request.RequestAck = false;
        TimeSpan timeout = _timeout.Value != TimeSpan.Zero ? _timeout.Value : _batchTimeout;
        request.Timeout = timeout.Ticks * TimeSpan.NanosecondsPerTick;
        ClusterSelection.AwaitJoin(context, client, timeout, PollInterval);
        QueryBatches batches = new(context, client, request, _sign, _format.Value == "json");
        return new Rollout(context, client, ["query", .. Words], _rollout, expected, selection, batches).Run();
    }

    // A share is a share of the cluster, so the members that are down count too.
    private static int CheckExpected(
        CliContext context, RpcClient client, QueryRequest request, QueryPrinter printer, Expectation expectation,
        List<RpcMember> selected)
    {
        if (expectation.IsShare && !printer.HasReports)
        {
            context.Error.Write(
                "Error: the agent does not report how many nodes were queried; use a number with -expect\n");
            return 1;
        }

        EventOutcome outcome = new(expectation);
        outcome.MarkNamed(request.Target.Nodes);
        printer.AddTo(outcome);
        foreach (RpcMember member in selected.FindAll(one => !outcome.Reports.ContainsKey($"{one.Name}")))
        {
            bool isAlive = ClusterSelection.IsAlive(member);
            outcome.Add($"{member.Name}", new(isAlive ? RunState.Silent : RunState.Down, []));
        }

        // An ephemeral node may have died just before the query.
        ClusterSelection selection = new(context, client, new(request.FilterNodes, request.FilterTags));
        List<RpcMember> silent = selected.FindAll(
            one => selection.MayVanish(one) && outcome.Reports[$"{one.Name}"].State == RunState.Silent);
        selection.GoneSince(silent, silent.Count > 0 ? selection.All() : [])
            .ForEach(one => outcome.Remove($"{one.Name}"));
        if (outcome.Verdict == OutcomeVerdict.Success)
        {
            return 0;
        }

        List<string> down = outcome.Nodes(static one => one == NodeOutcome.Down);
        context.Error.Write(down.Count == 0 ? "" : $"Down: {VisibleText.Of(NameList.Of(down))}\n");
        ExpectFlag.ExplainMissing(context, client, outcome);
        string all = printer.HasReports ? $" of {outcome.CountedCount}" : "";
        int needed = expectation.NeededOf(outcome.CountedCount);
        context.Error.Write($"Error: {outcome.SucceededCount}{all} nodes answered, expected {needed}\n");
        return 1;
    }

    private int Follow(
        RpcClient client, QueryRequest request, Expectation? expectation, List<RpcMember> selected,
        CliContext context)
    {
        QueryPrinter printer = new(context, isJson: _format.Value == "json", request.RequestAck);
        printer.Dispatched(request.Name);
        QueryEnd end = client.FollowQuery(printer.HandleRecord);
        printer.Total(end);
        if (end != QueryEnd.Done)
        {
            context.Error.Write(end == QueryEnd.Lost ? RpcClient.QueryLost : "");
            return 1;
        }

        printer.PrintSilent();
        return expectation is { } expected ? CheckExpected(context, client, request, printer, expected, selected) : 0;
    }

    /// <summary>Prints text for each record, or JSON at the end.</summary>
    private sealed class QueryPrinter(CliContext context, bool isJson, bool wantsAcks)
    {
        // Maximum names in one line. JSON has all of them.
        private const int NamesMax = 20;

        private readonly List<string> _acks = [];
        private readonly SortedDictionary<string, string> _responses = new(StringComparer.Ordinal);

        // Larger than the number of names if two nodes have the same name.
        private int _responseCount;

        // Nodes without an answer, with the kind of the record and its detail.
        private readonly SortedDictionary<string, (string Kind, string Detail)> _silent =
            new(StringComparer.Ordinal);

        /// <summary>The agent names the nodes that have not answered. HashiCorp Serf does not.</summary>
        public bool HasReports { get; private set; }

        public void AddTo(EventOutcome outcome)
        {
            foreach ((string from, (string kind, _)) in _silent)
            {
                outcome.Add(from, QueryOutcome.Of(kind));
            }

            foreach (string from in _responses.Keys)
            {
                outcome.Add(from, QueryOutcome.Of(RpcNames.Response));
            }
        }

        public void Dispatched(ByteString name) => Line($"Query '{name}' dispatched");

        public void HandleRecord(QueryRecord record)
        {
            string from = record.From.ToString();
            if (record.Kind == RpcNames.Ack)
            {
                _acks.Add(from);
                Line($"Ack from '{VisibleText.Of(from)}'");
                return;
            }

            string payload = record.Payload is null ? "" : ByteText.FromBytes(record.Payload);
            if (record.Kind == RpcNames.Asked)
            {
                HasReports = true;
                return;
            }

            if (record.Kind != RpcNames.Response)
            {
                _silent[from] = (record.Kind, payload);
                return;
            }

            _silent.Remove(from);
            _responses[from] = payload;
            _responseCount++;
            string shown = payload.EndsWith('\n') ? payload[..^1] : payload;

            // Scripts receive the raw bytes. In a terminal, escape control characters from other nodes.
            shown = context.IsTerminal ? VisibleText.Of(shown, hasLines: true) : shown;
            Line($"Response from '{VisibleText.Of(from)}': {shown}");
        }

        /// <summary>Names the nodes without an answer on stderr.</summary>
        public void PrintSilent()
        {
            if (_responseCount + _silent.Count == 0)
            {
                string reason = ": no handler for this query printed any output";
                Hint.Write(context, "no node answered" + (_acks.Count > 0 ? reason : ""));
            }

            if (isJson)
            {
                return;
            }

            foreach ((string from, (string kind, string detail)) in _silent)
            {
                if (kind == RpcNames.Failed)
                {
                    string reason = detail.Replace("\n", ": ", StringComparison.Ordinal);
                    context.Error.Write($"Failed on '{VisibleText.Of(from)}': {VisibleText.Of(reason)}\n");
                }
            }

            PrintAll(RpcNames.Missing, "No answer from");
            PrintAll(RpcNames.TooLong, "Response too long from");
            PrintAll(RpcNames.NoOutput, "The handler printed nothing on");
            PrintAll(RpcNames.NoHandler, "No handler on");
            if (SilentNodes(RpcNames.Failed).Exists(from => FailureText.IsUnsigned(_silent[from].Detail)))
            {
                UnsignedHint.Write(context, "query");
            }
        }

        private List<string> SilentNodes(string kind)
        {
            List<string> names = [.. _silent.Keys];
            return names.FindAll(from => _silent[from].Kind == kind);
        }

        private void PrintAll(string kind, string text)
        {
            List<string> names = SilentNodes(kind).ConvertAll(static from => $"'{VisibleText.Of(from)}'");
            if (names.Count > 0)
            {
                string more = names.Count > NamesMax ? $" and {names.Count - NamesMax} more" : "";
                string shown = string.Join(", ", names[..Math.Min(names.Count, NamesMax)]);
                context.Error.Write($"{text} {shown}{more}\n");
            }
        }

        /// <summary>Prints the totals, or the JSON. An interrupted query has no totals.</summary>
        public void Total(QueryEnd end)
        {
            if (isJson)
            {
                context.Output.Write(Json() + "\n");
            }
            else if (end != QueryEnd.Interrupted)
            {
                string acks = wantsAcks ? $"Total Acks: {_acks.Count}\n" : "";
                Line($"{acks}Total Responses: {_responseCount}");
            }
        }

        private void Line(string text) => context.Output.Write(isJson ? "" : text + "\n");

        private string Json()
        {
            JsonWriter json = new(isIndented: true);
            json.BeginObject().Key("Acks"u8);
            (_acks.Count == 0 ? json.Literal("null"u8) : json.Texts(_acks)).Key("Responses"u8).BeginObject();
            foreach ((string from, string payload) in _responses)
            {
                json.Text(ByteText.ToBytes(from), payload);
            }

            json.EndObject();
            if (_silent.Count > 0)
            {
                // Objects, because scripts count the lines that begin with a name.
                json.Key("Silent"u8).BeginArray();
                foreach ((string from, (string kind, string detail)) in _silent)
                {
                    json.BeginObject().Text("Node"u8, from).Text("Reason"u8, kind)
                        .Text("Detail"u8, detail).EndObject();
                }

                json.EndArray();
            }

            return json.EndObject().ToString();
        }
    }
}
