using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Threading;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Outcomes;

/// <summary>
/// One request in a cluster that is whole at first and at the end. In between there can be faults, a second operator or a
/// signal. If the command fails, the operator resumes or retries: once during the faults, and once after them.
/// </summary>
public sealed class OutcomeRound
{
    private static readonly Signal[] _signals =
        [Signal.Interrupt, Signal.Terminate, Signal.Hangup, Signal.Quit, Signal.User1, Signal.User2, Signal.Alarm];

    private readonly Random _chance;
    private readonly OutcomeFaults _faults;
    private bool _hasBadPlan;
    private bool _changesTags;
    private bool _isCommand;

    public OutcomeRound(OutcomeCluster cluster, int number, int seed)
    {
        (Cluster, Number) = (cluster, number);
        _chance = new Random(new Random((seed * 100) + cluster.Number).Next() ^ (number * 7919));
        _faults = new OutcomeFaults(cluster, _chance, text => Story.Add((EnduranceClock.Now, text)));
    }

    public OutcomeCluster Cluster { get; }

    public int Number { get; }

    public double Start { get; } = EnduranceClock.Now;

    public DateTime StartTime { get; } = DateTime.Now;

    public List<(double At, string Text)> Story { get; } = [];

    public List<OutcomeCall> Calls { get; } = [];

    public IReadOnlyList<FaultKind> Faults => _faults.Kinds;

    /// <summary>The command of the second operator, if there is one.</summary>
    public OutcomeCall? Rival { get; private set; }

    /// <summary>An opening has no options and no failing handlers that could hide what its scenario is about.</summary>
    private bool IsOpening => Number == 1;

    private bool IsCalm => Faults.Count == 0 && !_hasBadPlan && !_changesTags;

    public void Play()
    {
        OutcomeScenario scenario = IsOpening ? OutcomeScenario.Openings[Cluster.Number] : OutcomeScenario.Draw(_chance);
        ILookup<Moment, FaultKind> moments = scenario.Faults.ToLookup(fault => fault.Moment, fault => fault.Kind);
        _isCommand = scenario.IsCommand;
        OutcomeRequest request = Draw(
            scenario.Kind, "a", isShort: moments.Count > 0, mayChangeTags: !scenario.HasRival, moments.Contains(Moment.After));
        OutcomeRequest? rival = scenario.HasRival ? DrawRival(request) : null;
        foreach (FaultKind fault in moments[Moment.Before])
        {
            _faults.Begin(fault);

            // Sometimes long enough for the members to notice.
            _chance.Pause(0, fault == FaultKind.Newcomer ? 0 : _chance.Pick([0, 1, 4, 7]));
        }

        OutcomeCall call = Call(request, CallKind.First, _chance.Next(4) == 0 ? null : Cluster.Operator, request.Script);
        if (rival is not null)
        {
            StartRival(call, rival);
        }
        else if (scenario.HasSignal)
        {
            Await(10, () => call.HasEnded || HasBegun(request));
            _chance.Pause(0, 0.4);
            call.Send(_chance.Pick(_signals));
        }

        foreach (FaultKind fault in moments[Moment.During])
        {
            _chance.Pause(0, 1.2);
            _faults.Begin(fault);
        }

        // Either of two operators can stop the other's rollout.
        bool mayBeStopped = rival is not null && (request.Batch ?? rival.Batch) is not null;
        Calls.ForEach(each => each.MustSucceed = IsCalm && !mayBeStopped && each.Signal is null);
        AwaitCalls();
        FollowUp(call, [.. moments[Moment.After]]);
    }

    private static void Await(double seconds, Func<bool> isDone)
    {
        for (double end = EnduranceClock.Now + seconds; EnduranceClock.Now < end && !isDone();)
        {
            Thread.Sleep(50);
        }
    }

    /// <summary>Draws a request, and what the handler of each machine does with it.</summary>
    private OutcomeRequest Draw(RequestKind kind, string letter, bool isShort, bool mayChangeTags, bool mustFail)
    {
        OutcomeRequest request = OutcomeRequest.Draw(_chance, Cluster, kind, $"{letter}{Number}");
        request = IsOpening ? new OutcomeRequest(kind, request.Payload) { Batch = request.Batch is null ? null : "1" } : request;
        request = _isCommand ? request with { Payload = $"{letter}{Number}", CommandHome = Cluster.Home } : request;
        bool isLate = !IsOpening && _chance.Next(12) == 0;
        bool fails = mustFail || (!IsOpening && _chance.Next(4) == 0);
        bool changesTags = mayChangeTags && _chance.Next(4) == 0;
        OutcomeMachine[] machines = [.. Cluster.Machines.Where(machine => machine.HasHandlers && request.Selects(machine))];
        OutcomeMachine worst = _chance.Pick(machines);
        foreach (OutcomeMachine machine in machines)
        {
            bool isBad = machine == worst || kind == RequestKind.Job || IsOpening || _chance.Next(4) == 0;
            double seconds = isLate && isBad ? 3 : _chance.Pick([0, 0.1, 0.3, 0.3, 0.8]);
            Cluster.Ledger.Plan(machine.Name, request.Input, seconds, fails && isBad, changesTags && isBad);
        }

        _hasBadPlan |= fails || isLate;
        _changesTags |= changesTags;
        return isLate ? request with { Timeout = 2 } : isShort ? request with { Timeout = _chance.Pick([3, 5, 8]) } : request;
    }

    private OutcomeRequest DrawRival(OutcomeRequest first)
    {
        RequestKind kind = first.Kind == RequestKind.Rollout && !_isCommand && _chance.Next(3) == 0 ? RequestKind.Event : first.Kind;
        OutcomeRequest rival = Draw(kind, "b", first.Timeout != OutcomeRequest.LongTimeout, mayChangeTags: false, mustFail: false);

        // With larger batches, it overtakes the first rollout.
        return rival.Batch is not null && (IsOpening || _chance.Next(2) == 0) ? rival with { Batch = "100%" } : rival;
    }

    /// <summary>An event follows within the time of coalescing. A rollout is mostly overtaken after its first run has begun.</summary>
    private void StartRival(OutcomeCall first, OutcomeRequest request)
    {
        if (IsOpening || first.Request.Batch is null || _chance.Next(4) > 0)
        {
            Await(10, () => first.Request.Batch is null || first.HasEnded || HasBegun(first.Request));
            _chance.Pause(0, 0.5);
        }

        Rival = Call(request, CallKind.First, null, request.Script);
    }

    private bool HasBegun(OutcomeRequest request) => Cluster.Ledger.Runs().Any(run => run.Payload == request.Input);

    private OutcomeCall Call(OutcomeRequest request, CallKind kind, OutcomeMachine? caller, string script)
    {
        OutcomeMachine anyone = _chance.Pick([.. Cluster.Machines.Where(machine => machine.CanAnswer)]);
        string path = Path.Combine(Cluster.Home, $"call{Number}-{Calls.Count}");
        Calls.Add(new OutcomeCall(request, kind, caller is { CanAnswer: true } ? caller : anyone, script, path));
        return Calls[^1];
    }

    /// <summary>The faults sometimes end while a command runs, and always if it takes long.</summary>
    private void AwaitCalls()
    {
        Await(_chance.Next(3) == 0 ? _chance.Between(0.3, 3) : 10, () => Calls.All(call => call.HasEnded));
        if (!Calls.All(call => call.HasEnded))
        {
            _faults.End();
        }

        Calls.ForEach(call => call.Wait());
    }

    private void FollowUp(OutcomeCall call, FaultKind[] faults)
    {
        string? id = call.EventId;
        string? Next() => call.ExitCode == 0 ? null
            : call.Request.Batch is not null ? call.ResumeCommand
            : id is null || Rival is not null ? null
            : $"exec serf event -wait={call.Request.Timeout}s -retry={id}";

        void Again(string script)
        {
            bool isCalm = IsCalm && Rival is null && call.Request.Timeout == OutcomeRequest.LongTimeout && call.Request.Expect is null;
            CallKind kind = call.Request.Batch is null ? CallKind.Retry : CallKind.Resume;

            // After a signal, a retry may have nothing to run.
            isCalm &= kind == CallKind.Resume || Calls[0].Signal is null;
            call = Call(call.Request, kind, _chance.Next(4) == 0 ? null : call.Caller, script);
            call.MustSucceed = isCalm;
            AwaitCalls();
        }

        if (Next() is string during)
        {
            Await(10, Cluster.IsIdle);
            if (_chance.Next(5) > 0)
            {
                Cluster.Ledger.RemovePlans();
                _hasBadPlan = false;
            }

            Array.ForEach(faults, _faults.Begin);
            _chance.Pause(0, faults.Length > 0 ? _chance.Pick([0, 4]) : 0);
            Again(during);
        }

        _faults.End();
        Cluster.Settle();
        _hasBadPlan = false;
        if (Next() is string after)
        {
            Again(after);
            Cluster.Settle();
        }
    }
}
