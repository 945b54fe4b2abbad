using Serf.Cluster.Members;
using Xunit;

namespace Serf.Tests;

public sealed class ProgramVersionTests
{
    [Fact]
    public void The_program_announces_a_release_that_members_send_every_message_to()
    {
        ProgramRelease release = ProgramRelease.Parse(ProgramVersion.Text);

        Assert.True(release is { IsKnown: true, SharesWork: true, KnowsSignatures: true }, ProgramVersion.Text);
    }
}
