using System;
using System.Text;
using System.Threading;
using System.Threading.Tasks;
using Serf.Jobs.Rpc;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;

namespace Serf.Native.Front;

/// <summary>Decides whether a run of a job has succeeded, has failed, or does not count.</summary>
internal static class JobVerdict
{
    /// <summary>Runs the handler. It throws nothing.</summary>
    /// <param name="stopping">The worker takes no further job.</param>
    /// <param name="cancel">The handler's token.</param>
    /// <returns>The answer for the agent, without the number of the run.</returns>
    public static async Task<FinishJobRequest> RunAsync(
        ClusterJob job, Func<ClusterJob, CancellationToken, ValueTask> handler, ClusterFeed feed,
        CancellationToken stopping, CancellationToken cancel)
    {
        Exception? error = null;
        try
        {
            await handler(job, cancel).ConfigureAwait(false);
        }
        catch (Exception exception)
        {
            error = exception;
        }

        // A canceled handler may have returned halfway. If the agent has canceled it, the agent's verdict stands.
        bool isStopping = stopping.IsCancellationRequested || feed.ApplicationStopping.IsCancellationRequested;
        if (cancel.IsCancellationRequested || job.IsGivenBack || (isStopping && error is OperationCanceledException))
        {
            if (error is not (null or OperationCanceledException))
            {
                feed.Log.Write(LogLevel.Warn, $"{Subject(job)} was canceled or given back, and has thrown", error);
            }

            return new() { Failure = "", Releases = true };
        }

        byte[] output = Encoding.UTF8.GetBytes(job.Output ?? "");
        bool fits = output.Length <= Limits.RunOutputSizeMax;
        if (error is not null)
        {
            feed.Log.Write(LogLevel.Err, $"{Subject(job)} has failed", error);
            return new()
            {
                Failure = ClusterErrors.Describe(error),
                IsFatal = error is FatalHandlerException,
                Output = fits ? output : null,
            };
        }

        if (!fits)
        {
            string failure = $"the output has {output.Length} bytes, and the limit is {Limits.RunOutputSizeMax}: "
                + "store it elsewhere, and return its address";
            feed.Log.Write(LogLevel.Err, $"{Subject(job)} has failed: {failure}");
            return new() { Failure = failure };
        }

        return new() { Failure = "", Output = output };
    }

    private static string Subject(ClusterJob job) => $"serf: Job {job.Id} of '{job.Queue}'";
}
