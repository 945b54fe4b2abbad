using System;
using System.Collections.Generic;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Rpc;
using Serf.Jobs.Rpc;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Jobs.Cli;

/// <summary><c>serf queue</c>: shows and changes the work queues of the cluster.</summary>
internal sealed class QueueCommand(FlagSet flags) : ClientCommand(flags)
{
    private readonly Flag<bool> _list = flags.AddBool("list");
    private readonly Flag<string> _state = flags.AddText("state");
    private readonly Flag<long> _limit = flags.AddInt("limit", 100);
    private readonly Flag<string> _id = flags.AddText("id");
    private readonly Flag<bool> _payload = flags.AddBool("payload");
    private readonly Flag<string> _retry = flags.AddText("retry");
    private readonly Flag<bool> _retryFailed = flags.AddBool("retry-failed");
    private readonly Flag<string> _cancel = flags.AddText("cancel");
    private readonly Flag<bool> _create = flags.AddBool("create");
    private readonly Flag<bool> _clear = flags.AddBool("clear");
    private readonly Flag<bool> _delete = flags.AddBool("delete");
    private readonly Flag<bool> _drain = flags.AddBool("drain");
    private readonly Flag<bool> _resume = flags.AddBool("resume");
    private readonly Flag<string> _wait = flags.AddOptionalText("wait");
    private readonly Flag<string> _format = flags.AddText("format", "text");
    private readonly SignFlag _sign = new(flags);

    public static CommandEntry Entry =>
        new("queue", "Show and manage work queues and their jobs", static flags => new QueueCommand(flags));

    public override string Help => $$"""
        Usage: serf queue [options] [NAME]

          Shows the cluster's work queues, or the queue NAME: the waiting, delayed,
          running and failed jobs, the age of the oldest waiting job, the jobs that
          succeeded in the last minute, and the workers. Works on any node. To add a
          job, use "serf event NAME PAYLOAD". A change exits with 0 only if it is
          confirmed.

        Options:

          -list                     List the jobs, oldest first. Default: false.
          -state=waiting|delayed|running|failed
                                    List only the jobs in this state, delayed ones by
                                    their time. Default: all.
          -limit=NUMBER             List at most this many jobs, up to 10000.
                                    Default: 100.
          -id=ID                    Show this job, even if it has ended. Default: none.
          -payload                  With -id, print only the job's payload, whatever
                                    its size. Default: false.
          -retry=ID                 Retry this failed job, or renew its expired
                                    signature. Default: none.
          -retry-failed             Retry all failed jobs of NAME, and renew the
                                    waiting ones whose signature has expired.
                                    Default: false.
        {{SignFlag.AutomaticHelp}}
          -cancel=ID                Cancel this job on all nodes. A running script
                                    continues, but is not retried. Default: none.
          -create                   Make NAME a queue before it has a worker.
                                    Default: false.
          -clear                    Cancel the waiting and delayed jobs of NAME. Its
                                    workers, and its running and failed jobs, stay.
                                    With -state=waiting, delayed or failed, cancel only
                                    those jobs. Default: false.
          -delete                   Delete the queue NAME and cancel its jobs. It must
                                    not have a worker. Default: false.
          -drain                    Take no more jobs on this node, until -resume or a
                                    restart. Running jobs continue. Default: false.
          -wait=TIME                Wait up to this long until the draining node is
                                    idle; -wait alone means 5m. Exits with 0 only if it
                                    is idle. Default: do not wait.
          -resume                   Take jobs on this node again. Default: false.
          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Show all queues:

          $ serf queue

          See why jobs have failed, then retry them:

          $ serf queue -state=failed compress
          $ serf queue -retry-failed compress

          Discard the failed jobs instead:

          $ serf queue -clear -state=failed compress

          Let this node finish its jobs before maintenance:

          $ serf queue -drain -wait=1h && reboot
        """;

    private bool IsList => _list.Value || ListsState || _limit.IsSet;

    private bool ListsState => _state.IsSet && !_clear.Value;

    private bool ClearsFailed => _clear.Value && RpcJob.PhaseOf(_state.Value) == JobPhase.Failed;

    protected override string FirstArgument => "the name";

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        CheckActions();
        CheckValues();
        TimeSpan? timeout = _wait.IsSet ? TimeoutOf(_wait) : null;
        using SigningKey? key = _sign.Open(context, () => SharedClient(context, Failure));
        RpcClient client = SharedClient(context, "Error: ");
        using SigningKey? atHand = _retry.IsSet || _retryFailed.Value
            ? _sign.OpenAtHand(context, client, name: null, new EventTarget([], Tags.Empty))
            : null;
        try
        {
            return Run(new QueueViews(context, client, isJson), new(context, client, isJson), timeout);
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            throw new CommandException(
                "Error: the agent does not support 'serf queue', because it is HashiCorp Serf or an older "
                + "Serf.Native. Restart it with this release, or use -rpc-addr to ask another agent");
        }
    }

    private int Run(QueueViews views, QueueChanges changes, TimeSpan? timeout)
    {
        ByteString name = Flags.Arguments.IsEmpty ? default : ByteString.FromText(Flags.Arguments[0]);
        return IsList ? views.ListJobs(name, _state.Value, (int)_limit.Value)
            : _payload.Value ? views.ShowPayload(_id.Value)
            : _id.IsSet ? views.ShowJob(_id.Value)
            : _retry.IsSet ? changes.Retry(_retry.Value, _sign)
            : _retryFailed.Value ? changes.RetryFailed(name, _sign)
            : _cancel.IsSet ? changes.Cancel(_cancel.Value)
            : _create.Value ? changes.Create(name)
            : ClearsFailed ? changes.ClearFailed(name)
            : _clear.Value ? changes.Clear(name, _state.Value)
            : _delete.Value ? changes.Delete(name)
            : _drain.Value || _wait.IsSet ? changes.Drain(_drain.Value, timeout, PollInterval)
            : _resume.Value ? changes.Resume()
            : views.ShowQueues(name);
    }

    private void CheckActions()
    {
        List<string> actions =
        [
            !IsList ? "" : _list.Value ? "-list" : ListsState ? "-state" : "-limit",
            _id.IsSet ? "-id" : "",
            _retry.IsSet ? "-retry" : "",
            _retryFailed.Value ? "-retry-failed" : "",
            _cancel.IsSet ? "-cancel" : "",
            _create.Value ? "-create" : "",
            _clear.Value ? "-clear" : "",
            _delete.Value ? "-delete" : "",
            _drain.Value ? "-drain" : _wait.IsSet ? "-wait" : "",
            _resume.Value ? "-resume" : "",
        ];
        actions.RemoveAll(static action => action.Length == 0);
        bool needsName = _retryFailed.Value || _create.Value || _clear.Value || _delete.Value;
        string? error = actions.Count > 1 ? $"{actions[0]} cannot be used with {actions[1]}."
            : Flags.Arguments.Length > 1 ? "Too many command line arguments. Only one queue can be named."
            : Flags.Arguments is [""] || (needsName && Flags.Arguments.IsEmpty)
                ? "The name of a queue must be specified."
            : actions.Count > 0 && !needsName && !IsList && !Flags.Arguments.IsEmpty
                ? $"{actions[0]} cannot be used with the name of a queue."
            : _sign.IsSet && !_retry.IsSet && !_retryFailed.Value ? "-sign needs -retry or -retry-failed."
            : _payload.Value && !_id.IsSet ? "-payload needs -id."
            : _payload.Value && IsJson(_format) ? "-payload prints the bytes as they are, so it has no -format=json."
            : null;
        if (error is not null)
        {
            throw Misuse(error);
        }
    }

    private void CheckValues()
    {
        if (_state.IsSet && RpcJob.PhaseOf(_state.Value) is null)
        {
            throw Misuse(
                "-state must be waiting, running or failed. For jobs whose time has not come, use -state=delayed.");
        }

        if (_clear.Value && RpcJob.PhaseOf(_state.Value) == JobPhase.Running)
        {
            throw Misuse("-clear takes -state=waiting, delayed or failed. To cancel a running job, use -cancel=ID.");
        }

        // The prefix belongs to the handler's filter, and no worker would ever take jobs of this name.
        if (_create.Value && !Flags.HasSeparator && Flags.Arguments is [['o', 'n', 'e', ':', _, ..] name])
        {
            throw new CommandException(VisibleText.Of(
                $"Error: the name of a queue has no 'one:' prefix. Run: serf queue -create {ShellWord.Of(name[4..])}"));
        }

        if (_limit.Value is < 1 or > Limits.RpcJobCountMax)
        {
            throw Misuse($"-limit must be between 1 and {Limits.RpcJobCountMax}.");
        }

        Flag<string> id = _retry.IsSet ? _retry : _cancel.IsSet ? _cancel : _id;
        if (id.IsSet && !EventId.TryParse(id.Value, out _))
        {
            throw new CommandException(
                $"Invalid job ID: '{VisibleText.Of(id.Value)}'. Example: 1842-8f1d0c5be2a94f07");
        }
    }
}
