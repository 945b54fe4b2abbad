using System;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Handlers;
using Serf.Cluster.Handlers;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Agent.Handlers;

/// <summary>Asks the thread of the handlers, and waits for its answer.</summary>
internal static class HandlerAnswers
{
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(60);

    /// <summary>The handlers after everything that was passed to them so far.</summary>
    public static IReadOnlyList<HandlerState> Ask(this HandlerRunner runner) =>
        runner.Ask(static scheduler => HandlerLoop.Describe(scheduler, timeoutMilliseconds: 0));

    public static long? Skip(this HandlerRunner runner, string command) => runner.Ask(runs => runs.Skip(command));

    public static long CountDropped(this HandlerRunner runner)
    {
        // The first thread notifies the other threads after its turn.
        long dropped = runner.Ask(runs => runs.DroppedCount);
        _ = SpinWait.SpinUntil(() => runner.DroppedCount >= dropped, _patience);
        return runner.DroppedCount;
    }

    private static T Ask<T>(this HandlerRunner runner, Func<HandlerScheduler, T> ask)
    {
        T answer = default!;
        using ManualResetEventSlim done = new(false);
        runner.Do(runs =>
        {
            answer = ask(runs);
            done.Set();
        });
        Assert.True(done.Wait(_patience), "The thread of the handlers hangs");
        return answer;
    }
}
