using System;
using System.Threading;
using Serf.Library.Tests.Contract;
using Serf.Library.Tests.Embedded;
using Serf.Native;
using Xunit.Runner.InProc.SystemConsole;

namespace Serf.Library.Tests;

internal static class Program
{
    public const string BlockedMode = "blocked-pool";

    private static int Main(string[] words)
    {
        if (words is [BlockedMode, string member])
        {
            RunBlocked(member);
            return 0;
        }

        return ConsoleRunner.Run(words).GetAwaiter().GetResult();
    }

    /// <inheritdoc cref="ClusterFixture.JoinAsync"/>
    private static void Join(ISerfCluster node, string seed)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                node.JoinAsync([seed]).AsTask().GetAwaiter().GetResult();
                return;
            }
            catch (ClusterException exception) when (ClusterFixture.MayRepeatJoin(exception, attempt))
            {
                continue;
            }
        }
    }

    /// <summary>An application whose thread pool is blocked, which a test starts as a process.</summary>
    private static void RunBlocked(string seed)
    {
        SerfNodeOptions options = NodeFixture.Options("blocked");
        ISerfCluster node = SerfCluster.StartAsync(options).GetAwaiter().GetResult();
        Join(node, seed);

        int count = Environment.ProcessorCount;
        bool isLimited = ThreadPool.SetMinThreads(count, 1) && ThreadPool.SetMaxThreads(count, 1);
        using CountdownEvent blocked = new(count);
        for (int number = 0; number < count; number++)
        {
            ThreadPool.QueueUserWorkItem(_ =>
            {
                blocked.Signal();
                Thread.Sleep(Timeout.Infinite);
            });
        }

        blocked.Wait();
        ThreadPool.QueueUserWorkItem(static _ => Console.WriteLine("the pool runs"));
        Console.WriteLine(isLimited ? "blocked" : "the pool has no limit");
        bool hasFailed = SpinWait.SpinUntil(
            () => node.Members.TryGet("killed", out Member? member) && member.State == MemberState.Failed,
            TimeSpan.FromMinutes(2));
        Console.WriteLine(hasFailed ? "killed has failed" : "no failure");
        Thread.Sleep(TimeSpan.FromMinutes(2));
    }
}
