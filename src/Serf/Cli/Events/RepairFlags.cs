using System;
using System.Collections.Generic;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results.Failed;
using Serf.Primitives;

namespace Serf.Cli.Events;

/// <summary>The flags of <c>serf event</c> that are about failed events, and send no new one.</summary>
internal sealed class RepairFlags(FlagSet flags)
{
    public const string Help = """
          Failed events, on all nodes or those of -node and -tag:
          -retry-failed             Run the handlers again for all events NAME that have
                                    failed, oldest first, and wait. With -dry-run, list
                                    those events. Default: false.
          -since=TIME               With -retry-failed, run all stored events of this
                                    last period, also those that have succeeded or found
                                    no handler. Default: only the failed ones.
          -clear-failed             Discard all failed events NAME, and stop their
                                    retry. Default: false.
          -cancel=ID                Discard this failed event, or give it up while it
                                    holds up a handler with retries. Default: none.
        """;

    private static readonly string[] _sharedFlags = ["node", "tag", "format"];
    private static readonly string[] _retryFlags = ["since", "dry-run", "sign", "wait"];

    private readonly Flag<bool> _retries = flags.AddBool("retry-failed");
    private readonly Flag<TimeSpan> _since = flags.AddDuration("since");
    private readonly Flag<bool> _clears = flags.AddBool("clear-failed");
    private readonly Flag<string> _cancel = flags.AddText("cancel");

    public bool IsWanted => _retries.Value || _clears.Value || _cancel.IsSet || _since.IsSet;

    /// <summary>The command takes no name.</summary>
    public bool IsOfOneEvent => _cancel.IsSet;

    /// <returns>The exit code.</returns>
    public int Run(EventCall call)
    {
        EventFlags options = call.Options;
        RepairRequest request = Read(options);
        _ = call.ResolveTarget();
        request = request with { Target = options.Target };
        RpcClient client = call.Client();
        RepairPrinter printer = new(call.Context, client, options.IsJson);
        if (request.Action != RepairAction.Retry)
        {
            return request.Action == RepairAction.List ? printer.List(request) : printer.Discard(request);
        }

        using SigningKey? key = options.Sign.Open(call.Context, call.Client)
            ?? options.Sign.OpenAtHand(call.Context, client, name: null, options.Target);
        ulong token = (ulong)Random.Shared.NextInt64();
        request = request with { Token = token, Signature = options.Sign.SignRetry(request) };
        return printer.Retry(request, options.Wait.Value.Length > 0 ? options.Timeout : null);
    }

    private RepairRequest Read(EventFlags options)
    {
        if (_since.IsSet && (!_retries.Value || _since.Value < TimeSpan.FromMilliseconds(1)))
        {
            throw Command.Misuse("-since needs -retry-failed, and a time such as 1h.");
        }

        string flag = _retries.Value ? "retry-failed" : _clears.Value ? "clear-failed" : "cancel";
        List<string> fitting = [flag, .. _sharedFlags, .. _retries.Value ? _retryFlags : []];
        if (flags.Given.Find(name => !fitting.Contains(name) && !name.StartsWith("rpc-", StringComparison.Ordinal))
            is { } conflict)
        {
            throw Command.Misuse($"-{flag} cannot be used with -{conflict}.");
        }

        if (_cancel.IsSet)
        {
            return EventId.TryParse(_cancel.Value, out EventId id)
                ? new(RepairAction.Cancel) { Id = id }
                : throw Command.Misuse("-cancel needs the ID of an event, such as 12-8f1d0c5be2a94f07.");
        }

        if (options.Name.Length == 0 || options.Payload is not null)
        {
            throw Command.Misuse($"-{flag} takes the name of the events, and no payload.");
        }

        RepairAction action = _clears.Value ? RepairAction.Clear
            : options.IsDryRun ? RepairAction.List
            : RepairAction.Retry;
        return new(action, ByteString.FromText(options.Name))
        {
            Since = _since.Value,
            Limit = action == RepairAction.List ? RepairRequest.LimitMax : 0,
        };
    }
}
