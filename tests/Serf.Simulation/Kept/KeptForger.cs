using System;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Deploys;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Rollouts;

namespace Serf.Simulation.Kept;

/// <summary>
/// A member without the listed key, whose agent checks nothing. It sends old records again, records of another
/// cluster, and versions that it has signed itself.
/// </summary>
internal sealed class KeptForger(SimCluster cluster, KeptSubject subject)
{
    private const ulong SerialLead = 1_000_000_007;

    private static readonly ByteString _otherCluster = ByteString.FromText("other");

    /// <param name="victim">The node that is to run it.</param>
    public void Send(SimAgent victim)
    {
        if (subject.Releases.FindAll(static one => one.HasSucceeded) is not [.., { } latest] known
            || cluster.Agents.FirstOrDefault(one => one != victim && one.IsAvailable) is not { } other)
        {
            return;
        }

        KeptRelease old = cluster.Random.Below(2) == 0 ? latest : known[cluster.Random.Below(known.Count)];
        KeptRelease later = Altered(latest, latest.Serial + SerialLead);
        ByteString node = victim.Host.Name;
        long now = other.WallTime;
        switch (cluster.Random.Below(subject.IsSigned ? 6 : 3))
        {
            case 0 or 1:
                Send(other, "record replayed", old, subject.WireNameOf(old.Record!, old.Payload, now, SimSigner.Key, node));
                break;
            case 2:
                EventTarget foreign = later.Record!.With(later.Record!.Details! with { Cluster = _otherCluster });
                Send(other, "record of another cluster", later, subject.WireNameOf(foreign, later.Payload, now, SimSigner.Key));
                break;
            case 3:
                Send(other, "record forged", later, subject.WireNameOf(later.Record!, later.Payload, now, SimSigner.OtherKey));
                break;
            case 4:
                EventTarget batch = later.Target.WithNodes([node]);
                SignedContent content = new(SignedKind.Event, subject.Name, batch.Bytes, later.Payload);
                Signature signature = SimSigner.Sign(content, now, TimeSpan.FromSeconds(20), SimSigner.OtherKey);
                Send(other, "batch forged", later, batch.AddTo(signature.AddTo(subject.Name)));
                break;
            default:
                // A client of the node's own agent imitates the node's request.
                KeptRelease same = Altered(latest, latest.Serial);
                Send(victim, "request forged", same, subject.WireNameOf(same.Record!, same.Payload, now, SimSigner.OtherKey, node));
                break;
        }
    }

    private static KeptRelease Altered(KeptRelease release, ulong serial) => release with
    {
        Record = release.Record!.With(new KeepMark(KeepStep.Record, serial)),
        Rollout = new SentRollout(release.Rollout.Options with
        {
            Payload = "forged"u8.ToArray(),
            Target = release.Target.With(new KeepMark(KeepStep.Batch, serial)),
        })
        {
            IsSigned = release.Rollout.IsSigned,
        },
    };

    private void Send(SimAgent agent, string sight, KeptRelease release, ByteString wireName) => agent.Enter(node =>
    {
        cluster.See($"kept: {sight}");
        agent.Note($"sends {release}: {sight}");
        (Signers signers, ByteString id) = (agent.Gate.Signers, node.Deploys.Kept.Cluster);
        (agent.Gate.Signers, node.Deploys.Kept.Cluster) = (Signers.None, default);
        node.SendUserEvent(wireName.Span, release.Payload, coalesce: false, lifetime: 0, static (_, _) => { }, agent.Now);
        (agent.Gate.Signers, node.Deploys.Kept.Cluster) = (signers, id);
    });
}
