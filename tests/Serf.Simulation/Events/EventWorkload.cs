using System;
using System.Linq;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Events;

/// <summary>Clients send plain, coalesced, signed and targeted events to handlers that sometimes fail.</summary>
internal sealed class EventWorkload : Workload
{
    private static readonly string[] _names = [SentEvent.Plain, SentEvent.Coalesced, SentEvent.Signed];
    private static readonly string[] _roles = ["web", "db"];

    private readonly EventRunChecker _checker;

    public EventWorkload(SimCluster cluster)
        : base(cluster)
    {
        ArrivalRecord arrivals = new(cluster);
        _checker = new EventRunChecker(cluster, arrivals);
        cluster.Observers.AddRange([arrivals, _checker]);
    }

    public override void Equip(Machine machine)
    {
        machine.Tags = SentEvent.TagsOf(_roles[Random.Below(_roles.Length)]);
        machine.SignedNames.Add(SentEvent.Signed);
        foreach (string name in _names)
        {
            // Most machines have one handler, and some have none or two.
            int count = (Random.Below(6) + 3) / 4;
            machine.Handlers.AddRange(Enumerable.Range(0, count).Select(index => $"user:{name}={name}{index}"));
        }
    }

    public override void Begin(double pace = 1) => Cluster.Repeat(pace * 1.5, SendAny);

    public override void SendAny(SimAgent agent)
    {
        string name = _names[Random.Below(_names.Length)];
        bool signsWithWrongClock = name == SentEvent.Signed && agent.Machine.ClockError != 0 && Random.Below(2) == 0;
        SentEvent send = new(_checker.Sends.Count, name)
        {
            Nodes = Random.Below(5) == 0 ? Cluster.AnySlots() : [],
            Role = Random.Below(5) == 0 ? _roles[Random.Below(_roles.Length)] : null,
            IsForged = name == SentEvent.Signed && Random.Below(5) == 0,
            SignerError = signsWithWrongClock ? agent.Machine.ClockError : 0,
            FailingRuns = Random.Below(3) * 0.2,
        };
        if (!agent.Accepts(send.Target))
        {
            return;
        }

        _checker.Sends.Add(send);
        ByteString wireName = WireNameOf(send, agent.RightTime + send.SignerError);
        agent.Send(wireName, send.Payload, name == SentEvent.Coalesced, target: send.Target, ended: (id, error) =>
        {
            agent.Note($"has sent {send} as {id}: {error ?? "ok"}");
            if (error is null)
            {
                _checker.Accept(send, agent, id);
                Cluster.See("event for some nodes", !send.Target.IsEverybody);
                Accepted?.Invoke(agent, send, id);
            }
        });
    }

    public override string? Unfinished() => _checker.Unhandled(counts: false);

    public override string? Examine() => _checker.Unhandled(counts: true);

    public override void OnRunStarted(SimRun run)
    {
        if (_checker.SendOf(run.Event) is { } send)
        {
            bool isLong = Cluster.World.Chaos.IsOn && Random.Below(20) == 0;
            run.Duration = TimeSpan.FromSeconds(Random.Between(0, isLong ? 8 : 0.2));
            run.Failure = Random.Happens(send.FailingRuns) ? SimRun.ExitFailure : null;
        }
    }

    private ByteString WireNameOf(SentEvent send, long wallTime)
    {
        ByteString name = ByteString.FromText(send.Name);
        if (send.Name == SentEvent.Signed && (!send.IsForged || Random.Below(2) == 0))
        {
            SignedContent content = new(SignedKind.Event, name, send.Target.Bytes, send.Payload);
            byte[] key = send.IsForged ? SimSigner.OtherKey : SimSigner.Key;
            name = SimSigner.Sign(content, wallTime, TimeSpan.FromDays(1), key).AddTo(name);
        }

        return send.Target.IsEverybody ? name : send.Target.AddTo(name);
    }
}
