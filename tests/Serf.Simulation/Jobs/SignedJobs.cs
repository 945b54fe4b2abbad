using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Jobs;

/// <summary>A person who signs jobs and their retries, on a cluster that needs a signature for every name.</summary>
internal sealed class SignedJobs(SimCluster cluster) : AgentObserver
{
    public const string Handler = "one:mail=mail";

    private const int SignatureCountMax = 96;

    private int _count;

    public static ByteString Queue { get; } = ByteString.FromText("mail");

    /// <summary>Every run fails.</summary>
    public bool IsBroken { get; set; }

    public Machine AddMachine(params string[] handlers)
    {
        Machine machine = cluster.Add();
        machine.Handlers.AddRange(handlers);
        machine.SignedNames.Add("*");
        machine.SignatureCountMax = SignatureCountMax;
        machine.Retries = machine.Retries with { Count = 0 };
        return machine;
    }

    public override void OnRunStarted(SimRun run) => run.Failure = IsBroken ? SimRun.ExitFailure : null;

    public UserEvent Send(Machine sender, TimeSpan limit) => Send(sender, Sign(sender, Queue, limit));

    /// <returns>The event with its new ID. Sending it again is a replay.</returns>
    public UserEvent Send(Machine sender, UserEvent signed)
    {
        UserEvent? sent = null;
        sender.Agent!.Send(signed.WireName, signed.Payload!, coalesce: false, (id, error) =>
        {
            Scenarios.Require(error);
            sent = signed.At(id.Time);
        });
        cluster.RunUntil(() => sent is null ? $"{sender} does not send" : null);
        return sent!;
    }

    public UserEvent SendUnsigned(Machine sender, ByteString name) =>
        Send(sender, new UserEvent(0, name, BitConverter.GetBytes(++_count), coalesce: false));

    /// <summary>Sends a job, but first its signature with another payload.</summary>
    public UserEvent SendAfterForgery(Machine sender, TimeSpan limit)
    {
        UserEvent job = Sign(sender, Queue, limit);
        Send(sender, ForgeryOf(job));
        return Send(sender, job);
    }

    /// <summary>Sends more forged jobs than a node remembers signatures.</summary>
    public List<UserEvent> FloodWithForgeries(Machine sender) => [.. Enumerable.Range(0, SignatureCountMax + 1)
        .Select(_ => Send(sender, ForgeryOf(Sign(sender, Queue, Signature.EventLimit))))];

    /// <summary>Sends more events than a node remembers signatures.</summary>
    public void Flood(Machine sender, string name = "tick")
    {
        for (int index = 0; index < 2 * SignatureCountMax; index++)
        {
            Send(sender, Sign(sender, ByteString.FromText(name), Signature.EventLimit));
        }
    }

    /// <returns>Null, or the refusal.</returns>
    public string? Retry(Machine machine, UserEvent job, TimeSpan signedAgo = default)
    {
        SimAgent agent = machine.Agent!;
        long signedAt = agent.WallTime - (long)signedAgo.TotalMilliseconds;
        Signature signature = SimSigner.Sign(SignatureGate.RetryOf(job.Id), signedAt, Signature.RequestLimit, SimSigner.Key);
        string? refusal = "the agent does not answer";
        agent.Enter(node => refusal = node.Jobs.Queues.Retry(job.Id, new((ulong)++_count, signature), agent.Now));
        cluster.Run(5);
        return refusal;
    }

    /// <summary>All wall clocks advance.</summary>
    public void PassDays(double days) =>
        cluster.Machines.ForEach(machine => machine.Skew += (long)TimeSpan.FromDays(days).TotalMilliseconds);

    /// <summary>Those of its replays count too.</summary>
    public int SuccessCountOf(UserEvent job) => cluster.Machines.SelectMany(static machine => machine.Runs)
        .Count(run => run.HasSucceeded && run.Event.Name == job.Name
            && run.Event.Payload.AsSpan().SequenceEqual(job.Payload));

    public static JobInfo? Find(Machine machine, UserEvent job) => machine.Agent!.Host.Serf.Jobs.Queues.Find(job.Id);

    private static UserEvent ForgeryOf(UserEvent job) => new(0, job.WireName, [.. job.Payload!, 0], coalesce: false);

    public UserEvent Sign(Machine sender, ByteString name, TimeSpan limit)
    {
        SignedContent content = new(SignedKind.Event, name, Payload: BitConverter.GetBytes(++_count));
        Signature signature = SimSigner.Sign(content, sender.Agent!.WallTime, limit, SimSigner.Key);
        return new UserEvent(0, signature.AddTo(name), content.Payload, coalesce: false);
    }
}
