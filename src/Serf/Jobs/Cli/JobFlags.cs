using System;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Events;
using Serf.Cli.Parsing;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Jobs.Cli;

/// <summary>What <c>serf event</c> does for a job: its key, its delay, and the hints about its queue.</summary>
internal sealed class JobFlags(FlagSet flags) : EventExtension
{
    public const string Help = """
          -key=KEY                  Do not send the job if one with this queue, key and
                                    payload is open, or among the last 100,000. Use the
                                    ID and the result of that job. A cancel frees the
                                    key. Default: none.
          -delay=TIME               Start the job no earlier than this, such as 10m or
                                    3d; at most 100d. NAME must be a queue. -expires
                                    counts from then. Default: no delay.
        """;

    private readonly Flag<string> _key = flags.AddText("key");
    private readonly Flag<TimeSpan> _delay = flags.AddDuration("delay");

    // The agent has sent nothing, because it has the job already.
    private bool _isRepeat;

    // The time of a delayed job, in milliseconds since 1970; 0 if the agent has named none.
    private long _dueAt;

    private bool HasDelay => _delay.Value > TimeSpan.Zero;

    public override void Imply(EventFlags options) => options.StartsAfter = _delay.Value;

    public override void Check(EventCall call)
    {
        bool isJob = !call.Options.Retry.IsSet && !call.Options.IsBatched;
        if (_key.IsSet)
        {
            CheckKey(call, isOneJob: isJob && !call.Options.Stdin.Value);
        }

        if (_delay.IsSet && !isJob)
        {
            throw Command.Misuse("-delay is for jobs, and cannot be used with -retry, -batch or -keep.");
        }

        if (JobDelay.ErrorOf(_delay.Value) is { } error)
        {
            throw new CommandException("Error: " + error);
        }

        if (HasDelay)
        {
            AgentCheck.Require(call.Client(), "-delay");
        }
    }

    public override EventRequest AddTo(EventRequest request) => request with
    {
        Target = HasDelay ? (request.Target ?? EventTarget.Of([], [])).WithDelay(_delay.Value) : request.Target,
        Key = ByteString.FromText(_key.Value),
    };

    // All of this goes to stderr, since stdout may have only an ID or the results.
    public override void OnPublished(CliContext context, EventRequest request, PublishReply reply)
    {
        _isRepeat = reply.IsRepeat;
        if (_isRepeat)
        {
            string time = reply.DueAt == 0 ? "" : $", whose time is {Timestamps.Text(reply.DueAt)}";
            context.Error.Write($"Not sent again: this is a repeat of job {VisibleText.Of(reply.Id)}{time}\n");
        }

        // The warnings of a new delayed job are printed with its time.
        string? warning = SendWarning.WithoutOnlyCopy(reply.Warning);
        bool isNewQueue = warning?.StartsWith(SendWarning.NewQueue, StringComparison.Ordinal) == true;
        if (warning is not null && (_isRepeat || (isNewQueue && reply.DueAt == 0)))
        {
            context.Error.Write($"Warning: {VisibleText.Of(warning)}\n");
        }

        if (HasDelay)
        {
            _dueAt = reply.DueAt;
            new DelayWarning().Write(context, reply);
        }

        // Otherwise the wait seems to hang.
        if (request.IsAwaited && context.IsTerminal && _dueAt != 0)
        {
            context.Error.Write($"The job is delayed until {Timestamps.Text(_dueAt)}\n");
        }
    }

    public override void AddTo(JsonWriter receipt)
    {
        if (_key.IsSet)
        {
            receipt.Key("repeat"u8).Bool(_isRepeat);
        }

        if (_dueAt != 0)
        {
            receipt.Text("due"u8, Timestamps.Text(_dueAt));
        }
    }

    public override string? ReceiptOf(string name, string? id)
    {
        if (_isRepeat)
        {
            return $"Event '{name}' is a repeat of {id}";
        }

        return _dueAt == 0 ? null : $"Event '{name}' is delayed until {Timestamps.Text(_dueAt)}";
    }

    public override string? HintAfter(EventCall call, string id) =>
        call.Client().IsQueue(ByteString.FromText(call.Options.Name))
            ? $"to see the state of the job, run: serf queue -id={id}"
            : null;

    public override void OnResults(CliContext context, RpcClient client, EventResults results)
    {
        if (results.ExitCode != 0)
        {
            WaitingJobNotices.Report(context, client, [results.Id], results.Verdict);
        }
    }

    private void CheckKey(EventCall call, bool isOneJob)
    {
        // A variable that is not set must not turn the protection off.
        if (_key.Value.Length == 0)
        {
            throw Command.Misuse("-key must not be empty.");
        }

        // With one key for all lines, the second of two equal lines would be dropped.
        if (!isOneJob)
        {
            throw Command.Misuse("-key is for one job, and cannot be used with -stdin, -retry, -batch or -keep.");
        }

        AgentCheck.Require(call.Client(), "-key");
    }
}
