using System.Linq;
using Serf.Cluster;
using Serf.Jobs.Copies;
using Serf.Primitives;
using Xunit;

namespace Serf.Jobs.Tests.WorkQueue;

public sealed class CopyMessageTests
{
    private static readonly EventId _job = new(128, 2);

    [Fact]
    public void Further_fields_of_a_request_are_skipped()
    {
        using ByteBuffer output = new();
        new CopyRequest([_job]).Write(output);

        Assert.Equal([_job], CopyRequest.Read([.. output.Written[1..], 0x80, 0, 0xFF])!.Jobs);
    }

    [Fact]
    public void Further_fields_of_a_response_are_skipped()
    {
        using ByteBuffer output = new();
        new CopyResponse(7, [CopyStatus.Pending, CopyStatus.Stored]).Write(output);

        CopyResponse response = CopyResponse.Read([.. output.Written, 0x80, 0, 0xFF])!;

        Assert.Equal([CopyStatus.Pending, CopyStatus.Stored], response.Statuses);
    }

    [Fact]
    public void A_request_for_too_many_jobs_is_refused()
    {
        using ByteBuffer output = new();
        new CopyRequest([.. Enumerable.Repeat(_job, CopyRequest.JobCountMax + 1)]).Write(output);

        Assert.Null(CopyRequest.Read(output.Written[1..]));
    }
}
