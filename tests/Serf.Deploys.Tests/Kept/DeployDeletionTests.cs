using System;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Xunit;

namespace Serf.Deploys.Tests.Kept;

/// <summary>A member without signers sends what it is given, so the servers must protect a deploy themselves.</summary>
public sealed class DeployDeletionTests
{
    private static readonly ByteString _app = ByteString.FromText("app");

    private readonly SimCluster _cluster = new(SimCluster.NewWorld(seed: 1, machineCountMax: 2));
    private readonly Machine _sender;
    private readonly Machine _server;

    public DeployDeletionTests()
    {
        (_sender, _server) = (_cluster.Add(), _cluster.Add());
        _sender.AllowsCommands = false;
        _cluster.Form(2);
        _cluster.Run(5);
    }

    [Theory]
    [InlineData(true, true, true)]
    [InlineData(true, false, false)]
    [InlineData(false, false, false)]
    public void Only_a_run_signer_deletes_a_deploy(bool isMarkedAsDeploy, bool isListed, bool isDeleted)
    {
        Send(new KeepMark(KeepStep.Record, 1), isDeploy: true, SimSigner.Key);
        Assert.True(IsKept());

        Send(new KeepMark(KeepStep.Deletion, 2), isMarkedAsDeploy, isListed ? SimSigner.Key : SimSigner.OtherKey);

        Assert.Equal(isDeleted, !IsKept());
    }

    private bool IsKept()
    {
        bool isKept = false;
        _server.Agent!.Enter(node => isKept = node.Deploys.Kept.Table.Find(_app)?.Record is not null);
        _cluster.Run(1);
        return isKept;
    }

    private void Send(KeepMark mark, bool isDeploy, byte[] key)
    {
        EventTarget target = EventTarget.Of([], []).With(mark);
        if (isDeploy)
        {
            target = target.With(new RemoteCommand(60)).With(new KeptDetails { Label = "v1" });
        }

        SimAgent agent = _sender.Agent!;
        SignedContent content = new(SignedKind.Record, _app, target.Bytes, Payload: [1]);
        Signature signature = SimSigner.Sign(content, agent.WallTime, TimeSpan.FromDays(1), key);
        agent.Send(target.AddTo(signature.AddTo(_app)), [1], coalesce: false, static (_, error) => Assert.Null(error));
        _cluster.Run(5);
    }
}
