using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Results;
using Serf.Deploys.Alarms;
using Serf.Deploys.Records;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Deploys.Results;

/// <summary>
/// Adds commands, records and kept versions to a <see cref="HandlerLink"/>. Node thread only, unless an interface says
/// otherwise.
/// </summary>
internal sealed class DeployLink : IEventRunner, IRecordHost
{
    private readonly ClusterNode _node;
    private readonly CommandShutdown _shutdown;
    private readonly DeployReports _reports;
    private readonly HandlerLink _link;
    private readonly IHandlerLinkHost _host;
    private readonly IHandlerThread _thread;
    private readonly IStoredResults? _stored;

    // Only for the handler thread.
    private readonly DeployRules _rules;

    public DeployLink(ClusterNode node, DeploysExtension deploys, HandlerLink link, DeployRules rules)
    {
        _node = node;
        _shutdown = deploys.Commands;
        _reports = deploys.Reports;
        _link = link;
        _host = link.Host;
        _thread = link.Thread;
        _stored = link.Stored;
        _rules = rules;
        deploys.Kept.Requests.Tell = (names, isCurrent) => _thread.Do(_ => _rules.Kept.Update(
            names, isCurrent,
            (states, end) => _host.Post(now => deploys.Kept.Requests.Report(states, end, now), canWait: false)));
    }

    /// <summary>Reads the records of rollouts. Call this once, before any handler can run.</summary>
    /// <param name="boot">The boot ID of the machine; empty if it is not known.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void OpenRecords(IStateDirectory directory, string boot, ILog log)
    {
        StateFile file = new(directory, RecordTable.FileName, RecordTable.Format);
        FileContent content = file.Open(log);
        RecordTable table = content.IsMissing || content.IsDamaged
            ? new RecordTable { HasUnrecordedPast = content.IsDamaged || _link.Results.FirstPosition > 0 }
            : RecordTable.Decode(content.Body);
        _thread.Do(_ => _rules.Records.Open(file, table, boot, this));
    }

    /// <summary>
    /// The agent has got a signal. Nobody can ask a short-lived node for its results later, so it reports its running
    /// handlers before it leaves.
    /// </summary>
    /// <param name="limit">The end of the wait for those reports.</param>
    /// <param name="onNoted">Runs when <see cref="CommandShutdown"/> knows of the handlers.</param>
    public void NoteRunningHandlers(Instant limit, Action<Instant> onNoted)
    {
        if (_node.Options.Lifetime != NodeLifetime.Ephemeral)
        {
            onNoted(_host.Now);
            return;
        }

        _link.Ask(RunningEvents, events =>
        {
            events.ForEach(userEvent => _shutdown.OnHandlerRunning(userEvent, limit, _host.Now));
            onNoted(_host.Now);
        });
    }

    /// <summary>A stopping agent has no more time for its commands, and ends those that run.</summary>
    public void EndCommands(Instant now)
    {
        _shutdown.Cut(now);
        _thread.Do(_ => _rules.Commands.StopAll());
    }

    /// <inheritdoc cref="CommandRunner.Stop"/>
    public void Stop(EventId id, string signer) => _thread.Do(_ => _rules.Commands.Stop(id, signer));

    /// <param name="probe">See <see cref="RecordProbe"/>.</param>
    public void FindRecord(EventId probe, Action<RecordAnswer> found) => _link.Ask(
        _ => _rules.Records.Answer(probe) with { KeptSerial = _rules.Kept.HighestSerial(probe) }, found);

    /// <param name="found">Gets only what the handler thread knows.</param>
    public void Summarize(Action<RolloutSummary> found) => _link.Ask<RolloutSummary>(
        _ => new(_rules.Records.Summarize()) { MayLackRecords = _rules.Records.MayLackRecords }, found);

    // Unlike an event, work is never dropped on its way to the handler thread.
    void IEventRunner.Begin(HandlerInvocation invocation)
    {
        _shutdown.OnBegun((UserEvent)invocation.Event, _host.Now);
        _thread.Do(_ => _rules.Commands.Begin(invocation));
    }

    void IEventRunner.OnEnded(UserEvent userEvent, Instant now) => _shutdown.OnEnded(userEvent, now);

    bool IEventRunner.Hides(UserEvent userEvent, HandlerResult result) =>
        userEvent.Keep is not null || (userEvent.Command is not null && !result.IsSuccess);

    void IRecordHost.OnSaving(EventId id) => _host.Post(_ => _reports.OnSaving(id), canWait: false);

    void IRecordHost.OnSaved(EventId id) => _host.Post(
        _ =>
        {
            _reports.OnSaved(id);
            _link.Results.OnChanged(id);
        },
        canWait: false);

    void IRecordHost.OnVerdict(UserEvent userEvent, HandlerResult verdict)
    {
        HistoryEntry run = HistoryEntry.Of(userEvent.Id, verdict, userEvent.Name.ToString()) with
        {
            IsCommand = userEvent.Command is not null,
        };
        _host.Post(
            _ =>
            {
                _link.Results.SetVerdict(run.Id, verdict);
                _host.RunEnded(run);
            },
            canWait: false);
        _stored!.Add(run.Id, verdict with { IsHiddenFromEarlier = true });
    }

    void IRecordHost.Describe(UserEvent userEvent, Action<HandlerInvocation> found) => _host.Post(
        now =>
        {
            HandlerInvocation invocation = _link.InvocationOf(userEvent);
            _thread.Do(_ => found(invocation));
        },
        canWait: false);

    // The work queue has its own wait for jobs.
    private static List<UserEvent> RunningEvents(HandlerScheduler scheduler) =>
    [
        .. scheduler.Table.Queues.Where(static queue => !queue.IsSupplied)
            .Select(static queue => queue.RunningInvocation?.Event).OfType<UserEvent>(),
    ];
}
