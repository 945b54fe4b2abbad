using Serf.Agent.Files;
using Xunit;

namespace Serf.Tests.Setup;

public sealed class PasswordFileTests
{
    [Theory]
    [InlineData("0", "/root")]
    [InlineData("1500", "/home/anna")]
    [InlineData("150", null)]
    [InlineData("7", null)]
    [InlineData("8", null)]
    public void The_home_directory_is_that_of_the_first_entry_with_the_number(string user, string? home) => Assert.Equal(
        home,
        PasswordFile.HomeIn(
            "root:x:0:0::/root:/bin/sh\ntoor:x:0:0::/toor:/bin/sh\ncut:x:7\nnone:x:8:8:::\nanna:x:1500:150:A:/home/anna:",
            user));
}
