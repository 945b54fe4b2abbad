using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys;
using Serf.Primitives;

namespace Serf.Simulation.Rollouts;

/// <summary>A version as its user tells it from the others. Two versions of a deploy may differ only by label.</summary>
internal readonly record struct SimVersion(ByteString Name, ByteString Payload, string Label)
{
    public static SimVersion Of(UserEvent step) => new(step.Name, new ByteString(step.Payload ?? []), step.Details?.Label ?? "");

    public static SimVersion Of(ByteString name, byte[]? payload, KeptDetails? details) =>
        new(name, new ByteString(payload ?? []), details?.Label ?? "");

    public override string ToString() => $"{Name} {(Label.Length > 0 ? Label : Payload.ToString())}";
}
