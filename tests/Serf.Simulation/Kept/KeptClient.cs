using System;
using System.Collections.Generic;
using System.Diagnostics;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// One process of <c>serf deploy</c>, <c>serf rollback</c>, <c>serf event -keep</c> or <c>serf kept -delete</c>. It
/// does the steps of the production <see cref="KeptPlanner"/>, and may die between them.
/// </summary>
internal sealed class KeptClient(KeptSubject subject, KeptChecker checker, RolloutClients clients, SimCluster cluster)
    : IProgressReporter
{
    private static readonly TimeSpan _recordTime = TimeSpan.FromSeconds(30);

    private AgentConnection _connection = null!;
    private KeptRelease? _release;
    private RolloutClient? _batches;
    private SimAgent? _holder;
    private Instant _recordSentAt;

    public bool IsBusy { get; private set; }

    public KeptPlanner Planner { get; private set; } = null!;

    public List<RpcMember> Members { get; private set; } = [];

    public SimAgent Agent => _connection.Agent;

    /// <summary>Runs after its batches have failed, if it is still connected.</summary>
    public Action? OnFailed { get; set; }

    /// <summary>Null if its flags are drawn at random.</summary>
    public TypedCommand? Typed { get; set; }

    /// <summary>The deploy whose <c>-auto-rollback</c> this is; null for none.</summary>
    public KeptClient? Undoes { get; set; }

    /// <summary>It has come to its batches, and exits with 1.</summary>
    public bool HasFailed => Undoes is not null || _batches?.Failure is not null;

    /// <summary>What its user would type to repeat it.</summary>
    public TypedCommand Command => Typed ?? new(_release!.Details.IsRollback, _release.Label)
    {
        IsWhole = !_release.Details.IsRollback,
        Expected = _release.Rollout.Options.Expectation is { IsShare: false } goal ? goal : null,
    };

    /// <summary>Only users have the client's key, and only what they roll out is a release.</summary>
    public VersionChoice Choice => new(Planner.Status!, record => subject.Find(record.Keep!.Serial) is not null, this);

    /// <param name="command">Runs when the client has read the kept names. It may do nothing.</param>
    public void Begin(SimAgent agent, Action<KeptClient> command)
    {
        Connect(agent);
        _connection.ListMembers(members => _connection.Call((_, reply) =>
        {
            Members = members;
            Planner = new KeptPlanner(subject.Name, subject.StatusOn(agent), this);
            reply(() =>
            {
                IsBusy = false;
                Decide(() => command(this));
            });
        }));
    }

    /// <param name="describe">Makes the release for the target of the batches.</param>
    public void RollOut(WantedVersion version, Func<EventTarget, KeptRelease> describe) =>
        DoSteps(Planner.Plan(version, Facts()), () =>
        {
            if (IsTaken(Planner.Target.Keep!.Serial))
            {
                End(failure: null);
                return;
            }

            _release = describe(Planner.Target);
            subject.Releases.Add(_release);
            Agent.Note($"rolls out {_release}: {_release.Details}");
            cluster.See("kept: serial ahead of the clock", _release.Serial > (ulong)Agent.WallTime);
            DoSteps(Planner.Begin(), () => clients.Begin(Agent, _release.Rollout, _release.Rollout.Options, Conclude, KeepEarly));
        });

    /// <summary>As a deploy does whose file is missing.</summary>
    public void ReportFailure() => DoSteps(Planner.ReportFailure("missing", Facts()), () =>
    {
        cluster.See("deploy: early failure reported", Planner.NeedsFailureReport);
        End(failure: null);
    });

    public void Delete() => DoSteps(Planner.Delete(Facts()), () =>
    {
        cluster.See("kept: name deleted");
        End(failure: null);
    });

    /// <summary>The last lines of a client that <see cref="HasFailed"/>, as a log has them.</summary>
    public List<string> VerdictLines() => Undoes is null ? Verdict()!.Lines() : Undoes.Verdict()!.LinesAfter(Verdict());

    void IProgressReporter.Progress(string text) => Agent.Note($"client of {subject}: {text}");

    void IProgressReporter.Hint(string text) => Agent.Note($"client of {subject}: {text}");

    private KeptVerdict? Verdict()
    {
        if (_batches is null)
        {
            return null;
        }

        RolloutPlanner? begun = _batches.Planner is { IsPlanned: true } ? _batches.Planner : null;
        bool isStopped = _batches.Refusal.Length > 0 || begun is null or { Stop.Reason: StopReason.Abandoned or StopReason.AgentLost };
        RolloutFacts facts = RolloutFacts.Of(isStopped ? RolloutEnd.Stopped : RolloutEnd.Failed, Planner, begun);
        return new(facts with { Refusal = _batches.Refusal }, Command, width: null);
    }

    // The checkers know a step by its serial.
    private bool IsTaken(ulong serial) => subject.Find(serial) is not null || subject.Deletions.Contains(serial);

    private ClientFacts Facts() => new(Agent.Machine.Name, SimCluster.Id, Agent.WallTime, cluster.Random.Seed());

    private void Connect(SimAgent agent)
    {
        IsBusy = true;
        _connection = new AgentConnection(agent, () => End(failure: null));
    }

    private void KeepEarly(RolloutPlanner batches, AgentConnection connection, Action done) =>
        Publish(Planner.EarlyRecord(batches), connection, _ => done());

    private void Conclude(RolloutClient batches)
    {
        Connect(batches.Agent);
        _batches = batches;
        if (!batches.MayKeep)
        {
            cluster.See("kept: rollout stopped");
            ReleaseFiles();
            IsBusy = false;
            if (batches.Planner is { IsPlanned: true, Stop: not { Reason: StopReason.Abandoned } } && !Planner.IsRepair)
            {
                DoSteps(Planner.SurveyFailure(batches.Planner, rollsBack: OnFailed is not null), () =>
                {
                    IsBusy = false;
                    OnFailed?.Invoke();
                });
            }

            return;
        }

        if (!clients.IsCalm && cluster.Random.Below(12) == 0)
        {
            cluster.See("kept: client died before the record");
            End(failure: null);
            return;
        }

        DoSteps(Planner.Keep(batches.Planner!), () =>
        {
            if (Planner.IsTrial)
            {
                cluster.See("deploy: trial succeeded");
                Scenarios.Require(_release!.HasSucceeded ? $"the trial {_release} has a record" : null);
                End(failure: null);
                return;
            }

            cluster.See(Planner.IsRepair ? "deploy: one node repaired" : "kept: record confirmed");
            bool isKept = cluster.Machines.Exists(machine => subject.SerialOn(machine) >= _release!.Serial);
            Scenarios.Require(isKept || Planner.IsRepair ? null : $"{_release} succeeds, and is on no disk");
            bool mustSucceed = !Planner.IsRepair && !_release!.Details.IsRollback;
            Scenarios.Require(mustSucceed && !Planner.HasSucceeded ? $"{_release} is kept, and its client fails" : null);
            End(failure: null);
        });
    }

    // The client is connected, and is about to exit with 1.
    private void ExamineFailure()
    {
        if (_release is null || subject.StatusOn(Agent)?.Record?.Keep!.Serial != _release.Serial)
        {
            return;
        }

        Scenarios.Require(Agent.Machine.DiskFullUntil < _recordSentAt ? $"{_release} is kept, and its client fails" : null);
        cluster.World.Report.Excuses.Use(RolloutExcuses.RecordUnconfirmed);
    }

    private void DoSteps(IEnumerable<RolloutStep> steps, Action succeeded)
    {
        IsBusy = true;
        StepSequence sequence = new(steps);
        Advance(refusal: null);

        void Advance(string? refusal) => Decide(() =>
        {
            if (refusal is not null)
            {
                End(refusal);
            }
            else if (sequence.Next() is { } step)
            {
                Do(step, Advance);
            }
            else if (Planner.Stop is { } stop)
            {
                End(stop.Explanation);
            }
            else
            {
                succeeded();
            }
        });
    }

    private void Decide(Action decide)
    {
        try
        {
            decide();
        }
        catch (RolloutRefusedException refusal)
        {
            cluster.See("kept: refused");
            End(refusal.Message);
        }
    }

    /// <param name="done">Gets null, or the agent's refusal.</param>
    private void Do(RolloutStep step, Action<string?> done)
    {
        switch (step)
        {
            case ListMembersStep list:
                _connection.ListMembers(members =>
                {
                    list.Members = members;
                    done(null);
                });
                break;
            case ListKeptStep list:
                _connection.Call((_, reply) =>
                {
                    list.Statuses = KeptSubject.StatusesOn(Agent);
                    reply(() => done(null));
                });
                break;
            case ReadStep read:
                _connection.Read(read.Id, read.Waits ? _recordTime : null, (node, report) => Take(read, node, report), done);
                break;
            case PublishStep publish:
                Publish(publish, _connection, done);
                break;
            case ServiceCheckStep check:
                Scenarios.Require(HasFailed ? null : $"{_release} asks for a check without a failure");
                OutageChecker.Ask(_connection, _release!.Rollout.Options, check, () => done(null));
                break;
            case UploadStep:
                Upload(done);
                break;
            case SleepStep sleep:
                cluster.World.Schedule(sleep.Time, () => done(null));
                break;
            default:
                throw new UnreachableException();
        }
    }

    // As in an RPC session, the agent holds the files until the client ends, however long that waits for its turn.
    private void Upload(Action<string?> done) => _connection.Call((node, reply) =>
    {
        (_release!.HasUpload, _holder) = (true, Agent);
        node.Files.Uploads.Hold(default, _release.Files!.Id);
        _release.Files.Upload(Agent, Planner.Target, error => reply(() => done(error)));
    });

    private void ReleaseFiles()
    {
        _holder?.Enter(node => node.Files.Uploads.Hold(_release!.Files!.Id, default));
        _holder = null;
    }

    private void Take(ReadStep read, string node, EventReport report)
    {
        _ = read.Take(node, report);
        if (read.Waits && report.IsSuccess && cluster.Machines.Find(one => one.Name == node) is { } machine)
        {
            checker.Confirm(machine, Planner.Target.Keep!.Serial);
        }
    }

    private void Publish(PublishStep step, AgentConnection connection, Action<string?> done)
    {
        KeepMark mark = step.Target.Keep!;
        if (mark.Step == KeepStep.Record && mark.Serial == _release!.Serial)
        {
            (_release.Record, _recordSentAt) = (step.Target, Agent.Now);
        }
        else if (mark.Step == KeepStep.Record && !IsTaken(mark.Serial))
        {
            cluster.See("kept: version before signed again");
            subject.Releases.Add(subject.Find(mark.Serial - 1)!.SignedAgain(step.Target));
        }

        if (mark.Step == KeepStep.Deletion)
        {
            if (IsTaken(mark.Serial))
            {
                End(failure: null);
                return;
            }

            subject.Deletions.Add(mark.Serial);
        }

        byte[] payload = step.Payload ?? [];
        ByteString wireName = subject.WireNameOf(step.Target, payload, Agent.WallTime, SimSigner.Key);
        connection.Send(step.Target, wireName, payload, (id, refusal) =>
        {
            step.Id = id;
            done(refusal);
        });
    }

    private void End(string? failure)
    {
        IsBusy = false;
        _batches?.Close();
        ReleaseFiles();
        if (failure is not null)
        {
            Agent.Note($"client of {subject} fails: {failure}");
            ExamineFailure();
            Scenarios.Require(clients.MustSucceed ? $"a client of {subject} fails without any fault: {failure}" : null);
        }
    }
}
