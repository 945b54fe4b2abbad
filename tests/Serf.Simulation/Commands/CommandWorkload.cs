using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Files;
using Serf.Simulation.Stores;
using Serf.Simulation.Verdicts;
using Serf.Wire.Messages;

namespace Serf.Simulation.Commands;

/// <summary>Clients send, follow, stop, replay and alter commands. Times are in seconds.</summary>
internal sealed class CommandWorkload : Workload
{
    /// <summary>The time limit of each follow.</summary>
    private const int FollowSeconds = 40;

    private readonly CommandChecker _checker;
    private readonly List<(Follow Follow, Instant BegunAt)> _follows = [];

    public CommandWorkload(SimCluster cluster)
        : base(cluster)
    {
        _checker = new CommandChecker(cluster);
        cluster.Observers.Add(_checker);
    }

    /// <summary>The most milliseconds by which a signer's clock is wrong during the chaos.</summary>
    public double SkewMax { get; set; }

    /// <summary>The most bytes that a command of <see cref="SendAny"/> prints.</summary>
    public int OutputSizeMax { get; init; } = 400_000;

    private bool IsChaotic => Cluster.World.Chaos.IsOn;

    public override void Equip(Machine machine) =>
        machine.Handlers.AddRange([$"user:{SentCommand.Build}=build", "user:run=named"]);

    public override void Begin(double pace = 1)
    {
        Cluster.Repeat(pace * (Random.Below(5) == 0 ? 3 : 0.6), SendAny);
        Cluster.Repeat(pace * 0.3, agent => WithAnySent(send => Follow(agent, send.Ids[0], AnySpeed())));
        Cluster.Repeat(pace * Random.Swarm(0.2, 1), agent => WithAnySent(send => StopAnyhow(agent, send)));
        Cluster.Repeat(pace * Random.Swarm(0.2, 1), agent => WithAnySent(send => Replay(agent, send)));
        Cluster.Repeat(pace * Random.Swarm(0.2, 1), SendAltered);
        Cluster.Repeat(pace * Random.Swarm(0.05, 0.3), _ => AbandonAny());
    }

    public override void SendAny(SimAgent agent)
    {
        if (Random.Below(6) > 0)
        {
            SendOne(agent, files: null, isFetchOnly: false);
            return;
        }

        // The client has the files fetched first, but need not wait for all nodes.
        SentFiles files = new(Random, Random.Below(100_000));
        files.Upload(agent, isForCommand: true, error =>
        {
            if (error is null)
            {
                SendOne(agent, files, isFetchOnly: true);
                Cluster.After(Random.Between(0, 2), () => SendOne(agent, files, isFetchOnly: false));
            }
        });
    }

    public SentCommand Plan(int size, double seconds) =>
        new(_checker.Sends.Count, size, seconds) { SignedAt = SimStore.TimeOf(Cluster.World.Now) };

    /// <summary>Sends a command for the first time, or as a replay.</summary>
    /// <param name="sent">Is not called if the node refuses the event, or ends first.</param>
    public void Send(SimAgent agent, SentCommand send, Action<EventId>? sent = null)
    {
        _checker.Sends.AddRange(send.Number == _checker.Sends.Count ? [send] : []);
        agent.Send(send.WireName, send.Payload, coalesce: false, (id, error) =>
        {
            agent.Note($"has sent {send} as {id}: {error ?? "ok"}");
            if (error is null)
            {
                send.Ids.Add(id);
                sent?.Invoke(id);
            }
        });
    }

    /// <param name="stop">The signature of a request to stop; null to read the output.</param>
    public Follow Follow(SimAgent agent, EventId id, double bytesPerSecond = 1e9, Signature? stop = null)
    {
        long tailSize = IsChaotic && Random.Below(8) == 0 ? 5000 : long.MaxValue;
        Follow follow = new(Cluster, agent, id, bytesPerSecond) { WantsOutput = stop is null, TailSize = tailSize };
        int outputSizeMax = IsChaotic && Random.Below(8) == 0 ? 0 : Limits.RunOutputSizeMax;
        TimeSpan limit = TimeSpan.FromSeconds(FollowSeconds);
        agent.Enter(node => follow.IsAbandoned = node.BeginRunWatch(
            id, follows: true, new(0, stop), outputSizeMax, limit, follow, agent.Now,
                unknownLimit: limit / 2) is not null);
        _follows.Add((follow, agent.Now));
        return follow;
    }

    /// <exception cref="Reports.SimFailureException">A follow has had time enough.</exception>
    public override string? Unfinished()
    {
        _follows.RemoveAll(static one => !one.Follow.IsOpen);
        foreach ((Follow follow, Instant begunAt) in _follows)
        {
            Instant limit = begunAt + TimeSpan.FromSeconds(FollowSeconds + 61) + (2 * follow.ReadingTime);
            follow.Agent.Host.Require(Cluster.World.Now > limit ? $"{follow} does not end" : null);
        }

        return _follows.Count > 0 ? _follows[0].Follow.ToString() : Cluster.Unsettled();
    }

    public override void OnRunStarted(SimRun run)
    {
        if ((!run.IsCommand && run.Handler != SentCommand.Build) || _checker.Find(run.Event) is not { } send)
        {
            return;
        }

        Cluster.See(send.IsBuild ? "build started" : "command started");
        Cluster.See("copy started", !send.IsBuild && send.Ids.IndexOf(run.Event.Id) > 0);
        run.Duration = TimeSpan.FromSeconds(Random.Between(0, send.Seconds));
        run.OutputSize = Random.Below(send.Size + 1);
        run.Failure = Random.Happens(send.FailingRuns) ? SimRun.ExitFailure : null;
        if (send.Reboots)
        {
            Cluster.After(0, () => Cluster.Restart(run.Agent, isOrderly: false, Random.Between(0, 2)));
        }
    }

    // Some people sign on the machine itself.
    private long SignerErrorOn(Machine machine)
    {
        bool usesWrongClock = machine.ClockError != 0 && Random.Below(2) == 0;
        return usesWrongClock ? machine.ClockError : (long)Random.Between(-SkewMax, SkewMax);
    }

    private double AnySpeed() => Random.Below(3) == 0 ? 20_000 : 1e9;

    private void WithAnySent(Action<SentCommand> act)
    {
        IEnumerable<SentCommand> recent = _checker.Sends.TakeLast(Random.Below(4) == 0 ? 100 : 3);
        if (Random.Shuffled([.. recent.Where(static send => send.Ids.Count > 0)]) is [{ } send, ..])
        {
            act(send);
        }
    }

    private void SendOne(SimAgent agent, SentFiles? files, bool isFetchOnly)
    {
        int size = (int)Math.Pow(OutputSizeMax, Random.Between(0, 1));
        SentCommand send = Plan(size, Random.Below(3) * 3) with { FailingRuns = Random.Below(3) * 0.15 };
        send = files is null && Random.Below(4) == 0 ? send with { IsBuild = true } : send with
        {
            Seconds = IsChaotic && Random.Below(10) == 0 ? 60 : send.Seconds,
            SignedAt = send.SignedAt + (IsChaotic ? SignerErrorOn(agent.Machine) : 0),
            LifetimeSeconds = Random.Below(4) == 0 ? 2 : 20,
            Nodes = Random.Below(4) == 0 ? Cluster.AnySlots() : [],
            Excluded = Random.Below(4) == 0 ? Cluster.AnySlots() : [],
            Files = files,
            IsFetchOnly = isFetchOnly,
            Reboots = IsChaotic && Random.Below(40) == 0,
        };
        if (agent.Host.IsStopped || (!send.IsBuild && !agent.Accepts(send.Target)))
        {
            return;
        }

        Send(agent, send, id =>
        {
            Follow(agent, id, AnySpeed());
            if (files is not null)
            {
                HoldWhileWaiting(agent, files);
            }

            if (!isFetchOnly)
            {
                Accepted?.Invoke(agent, send, id);
            }

            if (Random.Below(8) == 0)
            {
                StopAnyhow(agent, send);
            }
        });
    }

    // The RPC session does this for its client. A node with other fetches in progress asks for the files late.
    private void HoldWhileWaiting(SimAgent agent, SentFiles files)
    {
        agent.Host.Serf.Files.Uploads.Hold(default, files.Id);
        Cluster.After(Wait.Limit.TotalSeconds, () => agent.Enter(node => node.Files.Uploads.Hold(files.Id, default)));
    }

    private void Replay(SimAgent agent, SentCommand send)
    {
        if (!send.IsBuild)
        {
            Send(agent, send);
        }
    }

    // Some requests have another key, or the signature of something else.
    private void StopAnyhow(SimAgent agent, SentCommand send)
    {
        EventId id = send.Ids[0];
        if (!send.IsBuild)
        {
            Follow(agent, id, stop: Random.Below(6) switch
            {
                0 => send.Sign(SignatureGate.RetryOf(id), SimSigner.Key),
                1 => send.Sign(SignatureGate.StopOf(id with { Hash = id.Hash + 1 }), SimSigner.Key),
                2 => send.Sign(SignatureGate.StopOf(id), SimSigner.OtherKey),
                _ => send.SignStop(),
            });
        }
    }

    // The original is never sent, so its signature is still unused.
    private void SendAltered(SimAgent agent)
    {
        SentCommand send = Plan(10, 0) with { Number = -2, Nodes = [agent.Machine.Slot], Excluded = [0, 1] };
        byte[] name = send.WireName.Span.ToArray();
        name[Random.Below(name.Length)] ^= (byte)(1 << Random.Below(8));
        ByteString signed = send.SignedName(SimSigner.Key);
        (ByteString wireName, byte[] payload) = Random.Below(6) switch
        {
            0 => (send.WireName, BitConverter.GetBytes(-1)),
            1 => (send.Target.With(new RemoteCommand(3600)).AddTo(signed), send.Payload),
            2 => (new EventTarget([], Tags.Empty).With(send.Target.Command!).AddTo(signed), send.Payload),
            3 => (send.Target.AddTo(RemoteCommand.EventName), send.Payload),
            4 => (send.Target.AddTo(send.SignedName(SimSigner.OtherKey)), send.Payload),
            _ => (new ByteString(name), send.Payload),
        };
        agent.Send(wireName, payload, coalesce: false, (_, error) => Cluster.See("altered command", error is null));
    }

    private void AbandonAny()
    {
        if (Random.Shuffled(
            [.. _follows.Select(static one => one.Follow).Where(static one => one.IsOpen)]) is [{ } follow, ..]
            && follow.Agent.IsAvailable)
        {
            follow.Agent.Enter(node => node.AbandonRunWatch(follow));
            follow.IsAbandoned = true;
        }
    }
}
