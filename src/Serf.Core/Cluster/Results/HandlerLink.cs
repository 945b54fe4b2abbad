using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Handlers;
using Serf.Cluster.Health;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Deploys.Records;
using Serf.Deploys.Runs;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Cluster.Results;

/// <summary>
/// Connects a node with a <see cref="HandlerScheduler"/> on another thread: events go to the scheduler, and the ends
/// of runs to the result store and the event store. Node thread only, unless a comment says otherwise.
/// </summary>
internal sealed class HandlerLink : ILocalHandlers, IRecordHost
{
    private readonly SerfNode _node;
    private readonly IHandlerLinkHost _host;
    private readonly IHandlerThread _thread;
    private readonly IStoredResults? _stored;
    private readonly Action<Instant> _endSkipping;
    private UserEvent? _lastSkipped;
    private bool _isSkipping;

    /// <param name="stored">Null without an event store.</param>
    /// <param name="firstPosition">See <see cref="HandlerResultStore.FirstPosition"/>.</param>
    public HandlerLink(
        SerfNode node, IHandlerLinkHost host, IHandlerThread thread, IStoredResults? stored, SignatureGate gate,
        ulong firstPosition)
    {
        _node = node;
        _host = host;
        _thread = thread;
        _stored = stored;
        _endSkipping = EndSkipping;
        Results = new HandlerResultStore(node, host, this, stored, gate) { FirstPosition = firstPosition };
        node.Deploys.Kept.Requests.Tell = (names, isCurrent) => thread.Do(_ => thread.Deploys.Kept.Update(
            names, isCurrent,
            (states, end) => host.Post(now => node.Deploys.Kept.Requests.Report(states, end, now), canWait: false)));
    }

    public HandlerResultStore Results { get; }

    private DeployRules Deploys => _thread.Deploys;

    bool ILocalHandlers.IsEmpty => _thread.Matcher.IsEmpty;

    /// <summary>Reads the records of rollouts. Call this once, before any handler can run.</summary>
    /// <param name="boot">The boot ID of the machine; empty if it is not known.</param>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void OpenRecords(IStateDirectory directory, string boot, ILog log)
    {
        StateFile file = new(directory, RecordTable.FileName, RecordTable.Format);
        FileContent content = file.Open(log);
        RecordTable table = content.IsMissing || content.IsDamaged
            ? new RecordTable { HasUnrecordedPast = content.IsDamaged || Results.FirstPosition > 0 }
            : RecordTable.Decode(content.Body);
        _thread.Do(_ => Deploys.Records.Open(file, table, boot, this));
    }

    /// <summary>Passes an event to all handlers that match, or begins a command.</summary>
    /// <returns>The number of runs, with those that are dropped, and whether <see cref="Merging"/> had it.</returns>
    public (int RunCount, bool WasMerging) Deliver(SerfEvent serfEvent)
    {
        int runCount = Invoke(serfEvent);
        if (serfEvent is not UserEvent userEvent)
        {
            return (runCount, WasMerging: false);
        }

        bool isNew = Results.Delivered(userEvent, runCount);
        return (runCount, WasMerging: !isNew);
    }

    /// <inheritdoc cref="ISerfEffects.Merging"/>
    public void Merging(UserEvent userEvent)
    {
        if (userEvent.IsStored)
        {
            _thread.TryPass(InvocationOf(userEvent), isMerging: true);
        }

        Results.Merging(userEvent);
    }

    /// <summary>Passes events that were read from the store to the handler that asked for them.</summary>
    /// <inheritdoc cref="HandlerScheduler.Fill" path="/param"/>
    public void Fill(StoredEventQueue queue, IReadOnlyList<UserEvent> events, ulong next, ulong lostCount)
    {
        List<HandlerInvocation> invocations = [.. events.Select(StoredInvocationOf)];
        _thread.Do(scheduler =>
            scheduler.Fill(queue, invocations, next, queue.CountLost(invocations.Count, next, lostCount)));
    }

    /// <summary>Records the end of a run, if it was for a user event. On the handler thread.</summary>
    public void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is not UserEvent user)
        {
            return;
        }

        HandlerResult result = RunResults.Of(invocation, command, outcome, isOver, _host.WallTime);
        HistoryEntry run = HistoryEntry.Of(user.Id, result, user.Name.ToString());
        bool isCommand = user.Command is not null;
        if (isCommand)
        {
            run = run with { IsCommand = true };
        }

        _host.Post(
            now =>
            {
                Results.Ended(user, result, invocation.IsRepeat);
                if (isCommand)
                {
                    _node.Commands.OnEnded(user, now);
                }

                _host.RunEnded(run);
            },
            canWait: !isCommand && !Results.IsAsked);
        if (invocation.IsStored || invocation.Lease is not null)
        {
            // On this thread, because runs also end after the node's. The store comes last: HandlerResultStore
            // leaves out a stored result only if it has the same one already.
            bool isFailedCommand = isCommand && !result.IsSuccess;
            bool isHidden = user.Files is not null || user.Keep is not null || isFailedCommand;
            _stored!.Add(run.Id, isHidden ? result with { IsHiddenFromEarlier = true } : result);
        }
    }

    /// <summary>
    /// The agent has got a signal. Nobody can ask a short-lived node for its results later, so it reports its running
    /// handlers before it leaves.
    /// </summary>
    /// <param name="limit">The end of the wait for those reports.</param>
    /// <param name="onNoted">Runs when <see cref="SerfNode.Commands"/> knows of the handlers.</param>
    public void NoteRunningHandlers(Instant limit, Action<Instant> onNoted)
    {
        if (_node.Options.Lifetime != NodeLifetime.Ephemeral)
        {
            onNoted(_host.Now);
            return;
        }

        Ask(RunningEvents, events =>
        {
            events.ForEach(userEvent => _node.Commands.OnHandlerRunning(userEvent, limit, _host.Now));
            onNoted(_host.Now);
        });
    }

    /// <summary>A stopping agent has no more time for its commands, and ends those that run.</summary>
    public void EndCommands(Instant now)
    {
        _node.Commands.Cut(now);
        _thread.Do(_ => Deploys.Commands.StopAll());
    }

    void ILocalHandlers.Describe(UserEvent userEvent, Action<EventHandling> found) =>
        Ask(scheduler => scheduler.Table.Describe(userEvent), found);

    void ILocalHandlers.HasHandler(EventId probe, Action<bool> found) =>
        Ask(scheduler => scheduler.Table.HasHandler(probe), found);

    void ILocalHandlers.FindRecord(EventId probe, Action<RecordAnswer?> found) => Ask<RecordAnswer?>(
        _ => Deploys.Records.Answer(probe) with
        {
            KeptSerial = Deploys.Kept.HighestSerial(probe),
        },
        found);

    void ILocalHandlers.SummarizeRecords(Action<NodeSummary?> found) => Ask<NodeSummary?>(
        _ => new(Deploys.Records.Summarize(), []) { MayLackRecords = Deploys.Records.MayLackRecords },
        found);

    void IRecordHost.OnSaving(EventId id) => _host.Post(_ => Results.OnRecordSaving(id), canWait: false);

    void IRecordHost.OnSaved(EventId id) => _host.Post(_ => Results.OnRecordSaved(id), canWait: false);

    void IRecordHost.OnVerdict(UserEvent userEvent, HandlerResult verdict)
    {
        HistoryEntry run = HistoryEntry.Of(userEvent.Id, verdict, userEvent.Name.ToString()) with
        {
            IsCommand = userEvent.Command is not null,
        };
        _host.Post(
            _ =>
            {
                Results.OnVerdict(run.Id, verdict);
                _host.RunEnded(run);
            },
            canWait: false);
        _stored!.Add(run.Id, verdict with { IsHiddenFromEarlier = true });
    }

    void IRecordHost.Describe(UserEvent userEvent, Action<HandlerInvocation> found) => _host.Post(
        now =>
        {
            HandlerInvocation invocation = InvocationOf(userEvent);
            _thread.Do(_ => found(invocation));
        },
        canWait: false);

    void ILocalHandlers.Repeat(UserEvent userEvent, List<HandlerResult> failures, Admission? admission, Action missing)
    {
        HandlerInvocation again = StoredInvocationOf(userEvent) with { IsRepeat = true, Retry = admission };
        _thread.Do(scheduler =>
        {
            _thread.RemoveOutput(userEvent.Id);
            foreach (HandlerResult failure in failures)
            {
                HandlerInvocation next = again with { Attempt = failure.Attempt + 1 };
                if (!scheduler.Repeat(next, command => RunResults.NameOf(command) == failure.Command))
                {
                    _host.Post(_ => missing(), canWait: false);
                }
            }
        });
    }

    void ILocalHandlers.Stop(EventId id, string signer) => _thread.Do(_ => Deploys.Commands.Stop(id, signer));

    OutputHolder? ILocalHandlers.HolderOf(EventId id) => _thread.HolderOf(id);

    // The work queue has its own wait for jobs.
    private static List<UserEvent> RunningEvents(HandlerScheduler scheduler) =>
    [
        .. scheduler.Table.Queues.Where(static queue => !queue.TakesJobs)
            .Select(static queue => queue.RunningInvocation?.Event).OfType<UserEvent>(),
    ];

    private int Invoke(SerfEvent serfEvent)
    {
        bool isCommand = serfEvent is UserEvent { Command: not null, Delivery: not DeliveryKind.NotSelected };
        if (!isCommand && _stored is null && _thread.Matcher.IsEmpty)
        {
            return 0;
        }

        if (!isCommand && TrySkip(serfEvent))
        {
            return 0;
        }

        HandlerInvocation invocation = InvocationOf(serfEvent);
        if (isCommand)
        {
            BeginCommand(invocation);
        }

        int count = isCommand ? 1 : _thread.Matcher.Count(invocation);
        return _thread.TryPass(invocation, isMerging: false) ? count : 0;
    }

    // Of the stored events in a batch that start no run, the handlers need only the first and the last position.
    private bool TrySkip(SerfEvent serfEvent)
    {
        if (serfEvent is not UserEvent { IsStored: true, Coalesce: false } stored || _thread.Matcher.StartsRun(stored))
        {
            return false;
        }

        if (_isSkipping)
        {
            _lastSkipped = stored;
            return true;
        }

        _isSkipping = true;
        _node.Later(_endSkipping);
        return false;
    }

    private void EndSkipping(Instant now)
    {
        if (_lastSkipped is { } last)
        {
            _thread.TryPass(InvocationOf(last), isMerging: false);
        }

        _lastSkipped = null;
        _isSkipping = false;
    }

    // Unlike an event, work is never dropped on its way to the handler thread.
    private void BeginCommand(HandlerInvocation invocation)
    {
        _node.Commands.OnBegun((UserEvent)invocation.Event, _host.Now);
        _thread.Do(_ => Deploys.Commands.Begin(invocation));
    }

    private void Ask<T>(Func<HandlerScheduler, T> question, Action<T> answered) => _thread.Do(scheduler =>
    {
        T answer = question(scheduler);
        _host.Post(_ => answered(answer), canWait: false);
    });

    private HandlerInvocation InvocationOf(SerfEvent serfEvent) => new(serfEvent, _node.Name, _node.LocalMember.Tags);

    private HandlerInvocation StoredInvocationOf(UserEvent userEvent)
    {
        _node.ReviewStored(userEvent);
        return InvocationOf(userEvent);
    }
}
