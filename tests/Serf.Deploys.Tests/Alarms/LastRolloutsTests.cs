using System;
using Serf.Cluster;
using Serf.Deploys.Alarms;
using Serf.Primitives;
using Xunit;

namespace Serf.Deploys.Tests.Alarms;

public sealed class LastRolloutsTests
{
    private const long WrittenAt = 5;
    private const long Week = 7 * 86_400_000;

    private static readonly ByteString _app = ByteString.FromText("app");

    private static readonly byte[] _file = Convert.FromHexString(
        "01050361707014150103617070140215010002763207726566757365640104776562320114020900020100c244007b");

    private readonly LastRollouts _rollouts = new();

    [Fact]
    public void A_file_of_version_1_opens()
    {
        Load(WrittenAt + Week);

        FailedRollout failure = Assert.Single(_rollouts.Failed);
        Assert.Equal(("refused", "web2"), (failure.Reason, Assert.Single(failure.Nodes)));
        RolloutProgress progress = Assert.Single(_rollouts.Progress);
        Assert.Equal((new EventId(20, 2), 9UL, 2, 1), (progress.Rollout, progress.Content, progress.NodeCount, progress.SentCount));
        Assert.Equal(_file, LastRollouts.Format.Wrap(_rollouts.Encode(WrittenAt)));
    }

    [Fact]
    public void A_file_that_is_older_than_a_week_is_ignored()
    {
        Load(WrittenAt + Week + 1);

        Assert.Empty(_rollouts.Failed);
    }

    [Fact]
    public void Only_a_later_rollout_replaces_one_from_the_file()
    {
        Load(WrittenAt);

        _rollouts.Take(Batch(new(20, 2), time: 21));
        Assert.Single(_rollouts.Failed);

        _rollouts.Take(Batch(new(30, 3), time: 30));
        Assert.Empty(_rollouts.Failed);
        Assert.Equal([(byte)WrittenAt], _rollouts.Encode(WrittenAt));
    }

    private static UserEvent Batch(EventId rollout, ulong time)
    {
        EventTarget target = EventTarget.Of([], []).ForBatch([ByteString.FromText("web1")], rollout, new(2, null));
        return new(time, target.AddTo(_app), "v2"u8.ToArray(), coalesce: false);
    }

    private void Load(long now) => _rollouts.Load(LastRollouts.Format.Unwrap(_file).Body, now);
}
