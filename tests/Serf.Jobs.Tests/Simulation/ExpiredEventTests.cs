using System;
using System.Linq;
using Serf.Simulation.Jobs;
using Xunit;

namespace Serf.Jobs.Tests.Simulation;

/// <summary>The first worker of a name comes when an event of that name is too old.</summary>
public sealed class ExpiredEventTests
{
    private const int Age = 120;

    [Theory]
    [InlineData("stays")]
    [InlineData("is down")]
    [InlineData("has missed it")]
    [InlineData("is cut off")]
    public void The_worker_runs_only_the_young_event_whatever_a_member_offers(string member)
    {
        JobScript script = new([JobRole.Store, JobRole.Store, JobRole.Worker]);
        Array.ForEach([0, 1, 2], slot => script.Machine(slot).StoreAge = TimeSpan.FromSeconds(Age));
        script.Found(2);
        KillIf("has missed it");
        SimJob old = script.Send(0);
        script.Run(5);
        Assert.Single(script.Host(0).Serf.Jobs.Queues.Summarize(script.World.Now));
        KillIf("is down");
        if (member == "is cut off")
        {
            script.Isolate(Age + 15, 1);
        }

        script.Run(Age * 0.75);
        SimJob young = script.Send(0);
        script.Run((Age * 0.25) + 1);
        script.Start(2, joins: member != "is cut off");
        script.Run(15);
        if (member == "is cut off")
        {
            script.Join(2);
        }
        else if (member != "stays")
        {
            script.Start(1);
        }

        script.Run(60);

        Assert.Empty(old.Turns);
        Assert.True(Assert.Single(young.Turns).IsDone);
        Assert.All(
            Enumerable.Range(0, 3),
            slot => Assert.Equal(0, Assert.Single(script.Host(slot).Serf.Jobs.Queues.Summarize(script.World.Now)).WaitingCount));

        void KillIf(string wanted)
        {
            if (member == wanted)
            {
                script.Agent(1).Kill(isPowerLost: true);
            }
        }
    }
}
