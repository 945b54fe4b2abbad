using System.Collections.Generic;
using System.Net;
using Serf.Native;
using Xunit;

namespace Serf.Library.Tests;

public sealed class MemberListTests
{
    [Fact]
    public void Each_difference_is_one_change()
    {
        MemberList before = new([Of("same"), Of("tagged"), Of("failed"), Of("left"), Of("back", MemberState.Failed), Of("gone")]);
        MemberList after = new(
        [
            Of("same"), Of("tagged", role: "db"), Of("failed", MemberState.Failed), Of("left", MemberState.Left), Of("back"),
            Of("new"),
        ]);

        Assert.Equal(
            ["back Joined", "failed Failed", "left Left", "new Joined", "tagged Updated", "gone Removed"],
            after.ChangesSince(before).Select(change => $"{change.Member.Name} {change.Kind}"));
        Assert.Equal(after.Count, after.ChangesSince(null).Count);
        Assert.Empty(after.ChangesSince(after));
    }

    private static Member Of(string name, MemberState state = MemberState.Alive, string role = "web") =>
        new(name, new IPEndPoint(IPAddress.Loopback, 7946), state, new Dictionary<string, string> { ["role"] = role });
}
