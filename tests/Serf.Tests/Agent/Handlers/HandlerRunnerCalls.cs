using Serf.Agent.Handlers;
using Serf.Cluster.Handlers;

namespace Serf.Tests.Agent.Handlers;

internal static class HandlerRunnerCalls
{
    /// <summary>Passes an event to the handlers, without a node.</summary>
    /// <returns>The number of its runs.</returns>
    public static int Invoke(this HandlerRunner runner, HandlerInvocation invocation) =>
        runner.TryPass(invocation, isMerging: false) ? runner.Matcher.Count(invocation) : 0;
}
