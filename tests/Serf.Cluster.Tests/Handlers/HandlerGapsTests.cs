using Serf.Cluster.Handlers;
using Xunit;

namespace Serf.Cluster.Tests.Handlers;

public sealed class HandlerGapsTests
{
    private readonly HandlerGaps _gaps = new();

    [Fact]
    public void Later_losses_share_a_gap_and_do_not_delay_the_first()
    {
        _gaps.Add(5);
        _gaps.Add(7);
        _gaps.Add(9);

        Assert.False(_gaps.TryBegin(4));
        Assert.True(_gaps.TryBegin(5));
        _gaps.End(isHandled: true);
        Assert.False(_gaps.TryBegin(8));
        Assert.True(_gaps.TryBegin(9));
        _gaps.End(isHandled: true);
        Assert.False(_gaps.IsOpen);
    }

    [Fact]
    public void A_gap_comes_again_after_a_loss_during_its_run_or_if_it_is_not_handled()
    {
        _gaps.Add(5);
        Assert.True(_gaps.TryBegin(5));
        _gaps.Add(5);
        _gaps.End(isHandled: true);

        Assert.True(_gaps.TryBegin(5));
        _gaps.End(isHandled: false);

        Assert.True(_gaps.TryBegin(5));
    }

    [Fact]
    public void A_gap_is_saved_until_it_has_been_handled()
    {
        HandlerProgress progress = new();
        progress.Gaps.Add(0);
        Assert.True(progress.Gaps.TryBegin(0));
        Assert.True(Restarted().Gaps.IsOpen);

        progress.Gaps.End(isHandled: true);

        Assert.False(Restarted().Gaps.IsOpen);

        HandlerProgress Restarted()
        {
            byte[] file = new byte[HandlerProgress.StoredSize];
            progress.Write(file);
            HandlerProgress read = new();
            Assert.True(read.TryRead(file));
            return read;
        }
    }
}
