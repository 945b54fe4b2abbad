using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Jobs.Copies;

/// <summary>What a member says about the files of one job of a <see cref="CopyRequest"/>.</summary>
internal enum CopyStatus : byte
{
    /// <summary>It is going to fetch them, or does not know the job yet.</summary>
    Pending = 0,

    /// <summary>It has verified and synced them.</summary>
    Stored = 1,

    /// <summary>It may not hold them, has failed to fetch them, or leaves too.</summary>
    Refused = 2,
}

/// <summary>Asks a member to hold the files of jobs (<c>docs/protocol/queue.md#handing-files-over</c>).</summary>
internal sealed record CopyRequest(List<EventId> Jobs)
{
    public const int JobCountMax = 256;

    /// <returns>Null if the message is damaged.</returns>
    public static CopyRequest? Read(ReadOnlySpan<byte> body)
    {
        VarintReader reader = new(body);
        List<EventId> jobs = reader.List(JobCompletion.ReadId, JobCountMax);
        return reader.IsDamaged ? null : new(jobs);
    }

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.CopyRequest);
        Jobs.ForEach(job => JobCompletion.WriteId(job, output));
    }
}

/// <summary>The response to a <see cref="CopyRequest"/>.</summary>
/// <param name="Progress">See <see cref="JobCopies.Progress"/>.</param>
/// <param name="Statuses">In the order of the request.</param>
internal sealed record CopyResponse(ulong Progress, List<CopyStatus> Statuses)
{
    /// <returns>Null if the message is damaged.</returns>
    public static CopyResponse? Read(ReadOnlySpan<byte> message)
    {
        VarintReader reader = new(message);
        bool isResponse = reader.Fixed(1) == (byte)SerfMessageType.CopyResponse;
        CopyResponse response = new(reader.Number(), reader.List(ReadStatus, CopyRequest.JobCountMax));
        return isResponse && !reader.IsDamaged ? response : null;
    }

    public void Write(ByteBuffer output)
    {
        output.WriteByte((byte)SerfMessageType.CopyResponse);
        Varint.Write(Progress, output);
        Statuses.ForEach(status => output.WriteByte((byte)status));
    }

    private static CopyStatus ReadStatus(ref VarintReader reader) =>
        (CopyStatus)reader.Number((byte)CopyStatus.Refused);
}
