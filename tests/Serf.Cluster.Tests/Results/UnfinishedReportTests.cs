using System;
using Serf.Cluster.Results;
using Serf.Primitives;
using Xunit;

namespace Serf.Cluster.Tests.Results;

public sealed class UnfinishedReportTests
{
    [Fact]
    public void The_string_after_the_status_names_the_handlers_of_a_waiting_node()
    {
        using ByteBuffer output = new();

        ResultResponse.Write(1, "n"u8, new(RunState.Waiting, []) { Unfinished = "app" }, 0, output);

        Assert.Equal("01016E2303617070", Convert.ToHexString(output.Written));
        EventReport read = ResultResponse.Read(output.Written, out _, out _)!;
        Assert.Equal(("app", ""), (read.Unfinished, read.Nearest));
    }
}
