using System;
using System.Threading;
using Serf.Library.Tests.Embedded;
using Serf.Native;

namespace Serf.Library.Tests;

/// <summary>An application whose thread pool is blocked, which a test starts as a process. The argument is a member.</summary>
internal static class Program
{
    private static void Main(string[] words)
    {
        SerfNodeOptions options = NodeFixture.Options("blocked");
        ISerfCluster node = SerfCluster.StartAsync(options).GetAwaiter().GetResult();
        node.JoinAsync(words).AsTask().Wait();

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
