using System;
using Serf.Cluster;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Deploys.Rollouts;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Rollouts;

/// <summary>A rollout as its user has typed it, and what its programs do.</summary>
internal sealed class SentRollout(RolloutOptions options)
{
    public RolloutOptions Options => options;

    /// <summary>A command always is.</summary>
    public bool IsSigned { get; init; }

    /// <summary>Probability that a run fails.</summary>
    public double FailingRuns { get; init; }

    /// <summary>The slots of the machines on which the check never passes.</summary>
    public int[] BrokenSlots { get; init; } = [];

    public string Kind => options switch
    {
        { Target.IsDeploy: true } => "deploy",
        { IsCommand: true } => "command",
        { Keeps: true } => "kept event",
        _ => "event",
    };

    public SimVersion Version { get; } = SimVersion.Of(options.Name, options.Payload, options.Target.Details);

    public bool IsVersionOf(SimRun run) => SimVersion.Of(run.Event) == Version;

    /// <summary>Whether the process changes the version that this rollout is about.</summary>
    public bool Concerns(SimRun run) => run.Event.Name == options.Name && !run.Invocation.IsCheck
        && run.IsCommand == options.IsCommand && (!run.IsCommand || options.Keeps || run.Event.Rollout != default);

    public ByteString WireNameOf(EventTarget target, byte[] payload, long wallTime)
    {
        if (!IsSigned && !options.IsCommand)
        {
            return target.AddTo(options.Name);
        }

        SignedContent content = new(SignedKind.Event, options.Name, target.Bytes, payload);
        TimeSpan lifetime = options.IsCommand ? TimeSpan.FromSeconds(20) : TimeSpan.FromDays(1);
        return target.AddTo(SimSigner.Sign(content, wallTime, lifetime, SimSigner.Key).AddTo(options.Name));
    }

    public override string ToString() => $"the rollout of the {Kind} '{Version}'";
}
