using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Records;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

public sealed class UnkeptBatchesTests
{
    // Release 1.22 has written it after a batch of app v2 for web1 and web2, at the Lamport time 7.
    private const string FileOfVersion1 =
        "0103617070E2A4BCB4E0E2D0A2520477656231070103617070E2A4BCB4E0E2D0A25204776562320701CF056CB2";

    private readonly UnkeptBatches _batches = new();

    [Fact]
    public void A_file_of_version_1_opens_whole_and_is_what_a_batch_writes()
    {
        byte[] saved = [];
        new UnkeptBatches { Save = body => saved = body }.Take(Step(KeepStep.Batch, "v2", 7, "web1", "web2"));

        _batches.Load(UnkeptBatches.Format.Unwrap(Convert.FromHexString(FileOfVersion1)).Body);

        Assert.Equal([new("web2", 7, IsLast: true), new("web1", 7, IsLast: true)], NodesOf("v2"));
        Assert.Equal(FileOfVersion1, Convert.ToHexString(UnkeptBatches.Format.Wrap(saved)));
    }

    [Fact]
    public void A_batch_is_remembered_until_its_version_is_kept()
    {
        _batches.Take(Step(KeepStep.Batch, "v2", 7, "web1", "web2"));
        _batches.Take(Step(KeepStep.Batch, "v1", 8, "web1"));
        Assert.Equal([new("web1", 8, IsLast: true)], NodesOf("v1"));

        _batches.Take(Step(KeepStep.Record, "v1", 9));

        Assert.Empty(NodesOf("v1"));
        Assert.Equal([new("web2", 7, IsLast: true), new("web1", 7, IsLast: false)], NodesOf("v2"));
    }

    private static UserEvent Step(KeepStep step, string label, ulong time, params string[] nodes)
    {
        EventTarget target = EventTarget.Of([.. nodes.Select(ByteString.FromText)], [])
            .With(new RemoteCommand(60)).With(new KeepMark(step, time)).With(new KeptDetails { Label = label });
        return new UserEvent(time, target.AddTo(ExampleFleet.Name), "install"u8.ToArray(), coalesce: false);
    }

    private List<UnkeptBatch> NodesOf(string label) =>
        _batches.Answer(RecordProbe.BatchesOf(Step(KeepStep.Batch, label, 10))) is { } answer ? UnkeptBatches.In([answer]) : [];
}
