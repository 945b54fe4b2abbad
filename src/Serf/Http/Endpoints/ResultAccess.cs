using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Http.Endpoints;

/// <summary>What a client may learn from the results of an event.</summary>
internal enum ResultAccess : byte
{
    /// <summary>Whether the runs have succeeded.</summary>
    Verdict,

    /// <summary>
    /// Their own output too, but no stderr of a persistent handler, and nothing of the events that have replaced or
    /// overtaken it.
    /// </summary>
    OwnEvent,

    All,
}

/// <summary>Removes from an answer what may be about the events of others (<c>docs/http.md#access</c>).</summary>
internal static class PermittedResults
{
    public static EventReport Permit(this ResultAccess access, EventReport report)
    {
        if (access == ResultAccess.All)
        {
            return report;
        }

        // The report on a replaced event has the runs of the newer one, which may be from another sender.
        bool isOwn = access == ResultAccess.OwnEvent && report.ReplacedBy is null;
        return report with { Results = [.. report.Results.Select(run => isOwn ? OwnPartOf(run) : VerdictOf(run))] };
    }

    /// <remarks>A job's reason does not tell which kind of handler it quotes.</remarks>
    public static JobInfo Permit(this ResultAccess access, JobInfo job)
    {
        if (access == ResultAccess.All)
        {
            return job;
        }

        string reason = FailureText.WithoutOutput(job.State.Reason.ToString());
        return job with
        {
            State = job.State with { Reason = ByteString.FromText(reason) },
            WaitsFor = JobWaits.WithoutFailure(job.WaitsFor),
        };
    }

    public static EventFate Permit(this ResultAccess access, EventFate fate) =>
        access == ResultAccess.All ? fate : fate with { Failure = FailureText.WithoutOutput(fate.Failure) };

    /// <param name="detail">A failure, and perhaps a line of output, of any kind of handler.</param>
    public static byte[] PermitQueryFailure(this ResultAccess access, byte[] detail) => access == ResultAccess.All
        ? detail
        : ByteText.ToBytes(FailureText.WithoutOutput(ByteText.FromBytes(detail).Split('\n')[0]));

    private static HandlerResult OwnPartOf(HandlerResult run) =>
        run.MayQuoteOthers ? run with { Output = [], Failure = FailureText.WithoutOutput(run.Failure) } : run;

    private static HandlerResult VerdictOf(HandlerResult run) =>
        run with { Output = [], Failure = run.IsSuccess ? "" : "failed" };
}
