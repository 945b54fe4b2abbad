using Serf.Cluster;
using Serf.Cluster.Members;
using Xunit;

namespace Serf.Tests;

public sealed class ProgramVersionTests
{
    [Fact]
    public void The_program_announces_the_release_that_it_prints()
    {
        Assert.Equal(ProgramRelease.Parse(ProgramVersion.Text), new SerfOptions().AnnouncedRelease);
        Assert.True(ProgramRelease.Current.IsSupported, ProgramVersion.Text);
    }
}
