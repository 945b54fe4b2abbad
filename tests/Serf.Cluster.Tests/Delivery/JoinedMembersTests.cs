using System;
using Serf.Cluster.Delivery;
using Serf.Cluster.Members;
using Xunit;

namespace Serf.Cluster.Tests.Delivery;

public sealed class JoinedMembersTests
{
    // As release 3.0 writes it. Never change this.
    private const string Version1 = "010477656231040a0000018a3e0104726f6c65037765629405e42e";

    [Fact]
    public void A_file_of_version_1_opens_and_is_written_alike()
    {
        byte[] file = Convert.FromHexString(Version1);

        MemberInfo member = Assert.Single(JoinedMembers.Decode(JoinedMembers.Format.Unwrap(file).Body));

        Assert.Equal("web1 10.0.0.1:7946 web", $"{member.Name} {member.Address} {member.Tags["role"u8]}");
        Assert.Equal(file, JoinedMembers.Format.Wrap(JoinedMembers.Encode([member])));
    }
}
