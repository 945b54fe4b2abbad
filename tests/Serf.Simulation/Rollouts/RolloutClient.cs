using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Marks;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys;
using Serf.Deploys.Records;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;
using static Serf.Deploys.Rollouts.MemberSelection;

namespace Serf.Simulation.Rollouts;

/// <summary>
/// One process of the command line: it does the steps of the production <see cref="RolloutPlanner"/> through an agent.
/// It runs on another machine, so it outlives a reboot of that agent.
/// </summary>
internal sealed class RolloutClient : IRolloutReporter
{
    private readonly RolloutOptions _options;
    private readonly RolloutPart _part;
    private readonly Action<RolloutClient> _ended;
    private readonly bool _usesAgentClock;
    private AgentConnection _connection;
    private RolloutStep? _step;

    /// <param name="options">Those of the rollout, with the place from which it resumes.</param>
    public RolloutClient(SimAgent agent, RolloutOptions options, RolloutPart part, Action<RolloutClient> ended)
    {
        (_options, _part, _ended) = (options with { EntryNode = agent.Machine.Name }, part, ended);
        _connection = new AgentConnection(agent, OnLost);
        _usesAgentClock = Cluster.Random.Below(2) == 0 || agent.Machine.ClientsShareClock;
    }

    /// <summary>The steps that it does before it dies.</summary>
    public int StepsLeft { get; set; } = int.MaxValue;

    /// <summary>Does a <see cref="KeepEarlyStep"/> on that connection, and then calls the action.</summary>
    public Action<RolloutPlanner, AgentConnection, Action>? KeepEarly { get; init; }

    /// <summary>Null before the client knows the members.</summary>
    public RolloutPlanner? Planner { get; private set; }

    /// <summary>Null for the exit code 0.</summary>
    public string? Failure { get; private set; }

    /// <summary>Why the planner has refused it; empty if it has not.</summary>
    public string Refusal { get; private set; } = "";

    /// <summary>The record is to follow, so the client holds its claim until <see cref="Close"/>.</summary>
    public bool MayKeep { get; private set; }

    public SimAgent Agent => _connection.Agent;

    private SimCluster Cluster => Agent.Machine.Cluster;

    public void Begin()
    {
        TargetSelection selection = new(_options.Target) { NeedsHandlers = !_options.IsCommand };
        Note($"begins with {_options}");
        _connection.Read(HandlerProbe.For(_options.Name, false), wait: null, selection.TakeProbe, Then(() =>
            _connection.ListMembers(members =>
            {
                _part.Members = members;
                Planner = new RolloutPlanner(_options, selection, members, _part.Number, this);
                Advance();
            })));
    }

    public void Close()
    {
        _connection.Close();
        _part.EndedAt = Instant.Min(_part.EndedAt, Cluster.World.Now);
    }

    void IProgressReporter.Progress(string text) => Print(text);

    void IProgressReporter.Hint(string text) => Print(text);

    void IRolloutReporter.Missing(List<string> nodes, bool hasRemedy) => Note($"misses {string.Join(", ", nodes)}");

    void IRolloutReporter.Unchanged(string node) => Cluster.See("rollback: node unchanged");

    void IRolloutReporter.Returned(string node) => Cluster.See($"rollout: return after a {_options.Health!.Return}");

    void IRolloutReporter.Checked(string node, bool isCutOff)
    {
        Cluster.See("rollout: run cut off", isCutOff);
        Note($"has checked {node}: {Describe(Planner!.Outcome.Reports[node])}");
    }

    private static string Describe(EventReport report) =>
        $"{report.State} {string.Join(", ", report.Results.Select(static one => $"[{one.Failure}]"))}";

    private void Print(string text)
    {
        _part.Messages.Add(text);
        Note(text);
    }

    private void Note(string text) => Agent.Note($"client {_part.Number}: {text}");

    private Action<string?> Then(Action next) => refusal =>
    {
        if (refusal is null)
        {
            next();
        }
        else
        {
            Abandon(refusal, mayHaveSent: false);
        }
    };

    private void Advance()
    {
        _part.ObserveMachines();
        try
        {
            _step = Planner!.Next(Cluster.World.Now);
            Planner.Verify();
        }
        catch (RolloutRefusedException refusal)
        {
            Cluster.See(refusal.IsOutdated ? "rollout: too late to resume" : "rollout: refused");
            Refusal = refusal.Message;
            End(Refusal);
            return;
        }

        if (_step is null)
        {
            Conclude();
            return;
        }

        bool dies = StepsLeft-- == 0;
        if (!dies || (_step is SendStep or SpreadStep && Cluster.Random.Below(2) == 0))
        {
            Do(_step);
        }

        if (dies)
        {
            Cluster.See("rollout: client died");
            if (Cluster.Random.Below(2) == 0)
            {
                Cluster.See("rollout: client vanished");
                _connection.Vanish();
            }

            Abandon("the client has died", mayHaveSent: true);
        }
    }

    private void Do(RolloutStep step)
    {
        switch (step)
        {
            case SleepStep sleep:
                Cluster.World.Schedule(sleep.Time, Advance);
                break;
            case ClaimStep claim:
                _connection.Claim(claim.Claim, Advance);
                break;
            case KeepEarlyStep:
                Cluster.See("rollback: kept before the result of a sick server");
                KeepEarly!(Planner!, _connection, Advance);
                break;
            case ListMembersStep list:
                List(list);
                break;
            case SpreadStep spread:
                Spread(spread);
                break;
            case SendStep send:
                _part.RecordBatch(send.Members, Planner!.Outcome);
                Send(send.Target, send.Members, id =>
                {
                    send.Id = id;
                    Advance();
                });
                break;
            case BeforeStep before:
                RunBefore(before);
                break;
            case ServiceCheckStep check:
                Scenarios.Require(_options.IsAutomatic ? null : $"{_part} asks for a check before its end");
                OutageChecker.Ask(_connection, _options, check, Advance);
                break;
            case ReadStep read:
                Read(read);
                break;
            default:
                Scenarios.Require($"{_part} signs a command for a check, although all nodes run theirs");
                break;
        }
    }

    private void List(ListMembersStep list) => _connection.ListMembers(members =>
    {
        list.Members = members;
        _part.Members = members;
        bool isReady = !Agent.IsEnding && (members.Count(IsAlive) > 1 || Agent.Host.Serf.Absent.HasMetMember);
        list.NotReadyReason = Planner!.MayLoseAgent && !isReady ? "it has not joined" : null;
        Advance();
    });

    private void Spread(SpreadStep spread) =>
        Send(_options.Target.With(EventFiles.ToFetch(_options.Target.Files!.Id)), spread.Members, id =>
        {
            spread.Id = id;
            _connection.Read(id, _options.BatchTimeout, spread.Reports.Take, Then(Advance));
        });

    private void RunBefore(BeforeStep before)
    {
        byte[] command = BeforeChecker.CommandOf(_part);
        SentRollout plain = new(_options with { Name = RemoteCommand.EventName });
        _connection.Send(before.Target, plain.WireNameOf(before.Target, command, Agent.RightTime), command, (id, refusal) =>
        {
            before.Id = id;
            Then(() => _connection.Read(id, _options.BatchTimeout, Take, Then(Advance)))(refusal);
        });

        void Take(string node, EventReport report)
        {
            if (node == NameOf(before.Member))
            {
                before.Report = report;
            }
        }
    }

    private void Send(EventTarget target, List<RpcMember> members, Action<EventId> sent)
    {
        if (target.Command is { } command)
        {
            IEnumerable<RpcMember> down = members.Where(static one => !IsAlive(one));
            string keys = string.Concat(down.Select(static one => RemoteCommand.KeyOf(one.Name)));
            target = target.With(command with { Excluded = keys });
        }

        long wallTime = _usesAgentClock ? Agent.WallTime : Agent.RightTime;
        ByteString wireName = _part.Rollout.WireNameOf(target, _options.Payload!, wallTime);
        _connection.Send(target, wireName, _options.Payload!, (id, refusal) =>
        {
            Note($"has sent {id} to {target}: {refusal ?? "ok"}");
            Then(() => sent(id))(refusal);
        });
    }

    private void Read(ReadStep read)
    {
        bool isSurvey = read.Id == _options.Probe;
        if (isSurvey)
        {
            _part.BeginSurvey(Cluster.World.Now);
        }

        _connection.Read(read.Id, read.Waits ? read.TimeLimit ?? _options.BatchTimeout : null, Take, Then(Advance));

        void Take(string node, EventReport report)
        {
            if (!isSurvey)
            {
                Note($"has of {node} for {read.Id}: {Describe(report)}");
            }
            else if (report.Results.Count > 0)
            {
                _part.Surveyed.Add(node);
                if (RecordAnswer.In(report.Results) is { IsStopping: true })
                {
                    Cluster.See("rollout: a server is stopping");
                    _part.Members = _part.Members.ConvertAll(one => NameOf(one) == node ? one.AsStopped() : one);
                }
            }

            _ = read.Take(node, report);
        }
    }

    private void OnLost()
    {
        if (Planner is not { MayLoseAgent: true })
        {
            Abandon("the agent is gone", mayHaveSent: true);
            return;
        }

        Cluster.See("rollout: client outlives its agent");
        if (Agent.Machine.Agent is { } next && next.Machine.Name == _options.EntryNode)
        {
            _connection = new AgentConnection(next, OnLost);
        }

        _step!.AgentError = "the agent is gone";
        Advance();
    }

    private void Abandon(string failure, bool mayHaveSent)
    {
        if (Planner is { IsPlanned: true })
        {
            Planner.Abandon(mayHaveSent);
        }

        End(failure);
    }

    private void Conclude()
    {
        EventOutcome outcome = Planner!.Outcome;
        Cluster.See("rollout: stopped by another", Planner.HasConflict);
        string reports = string.Join("; ", outcome.Reports.Select(static one => $"{one.Key}: {Describe(one.Value)}"));
        _part.Messages.Add(Planner.Stop?.Explanation ?? "");
        MayKeep = _options.Keeps && Planner.MayKeep;
        End(Planner.HasSucceeded ? null : $"{Planner.Stop} {outcome.Verdict}; {reports}");
    }

    private void End(string? failure)
    {
        Note($"ends: {failure ?? "ok"}");
        Failure = failure;
        if (!MayKeep)
        {
            Close();
        }

        _ended(this);
    }
}
