using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Handlers;

/// <summary>Member handlers hear who went while their agent was down.</summary>
public sealed class MissedDepartureTests : BlackboxTest
{
    private readonly string _address = NextAddress();

    [Fact]
    public void A_returning_agent_reports_each_departure_once()
    {
        Agent seed = Start("seed");
        Agent dying = Start("dying", $"-join={seed.Gossip}", "-tag=role=web");
        Agent leaving = Start("leaving", $"-join={seed.Gossip}");
        Agent balancer = StartBalancer(seed);
        AwaitRecorded("joins", 3);
        balancer.Run("leave");
        balancer.Process.WaitForExit();
        Kill(dying);
        leaving.Run("leave");

        balancer = StartBalancer(seed);

        string[] expected = [$"member-leave leaving\t{leaving.Address}\t", $"member-failed dying\t{dying.Address}\tweb"];
        Assert.Equal(expected, AwaitRecorded("gone", 2, Eventually.Patience));

        // A leave is reported at the first state exchange, so it would come before the failure of the seed.
        balancer.Run("leave");
        balancer.Process.WaitForExit();
        StartBalancer(seed);
        Kill(seed);
        Assert.Equal([.. expected, $"member-failed seed\t{seed.Address}\t"], AwaitRecorded("gone", 3, Eventually.Patience));
    }

    [Fact]
    public void A_member_whose_address_is_taken_goes_before_its_successor_joins()
    {
        Agent seed = Start("seed");
        Agent old = Start("old", $"-join={seed.Gossip}");
        Agent balancer = StartBalancer(seed, log: "all");
        AwaitRecorded("all", 2);
        balancer.Run("leave");
        balancer.Process.WaitForExit();
        Kill(old);
        seed.Process.WaitForOutput("EventMemberFailed: old", Eventually.Patience);
        Keep(new Agent(Binaries.Ours, "new", old.Address, [$"-join={seed.Gossip}"])).Started();

        StartBalancer(seed, log: "all");

        Assert.Equal(
            ["old", "old", "new"],
            AwaitRecorded("all", 5, Eventually.Patience).Where(line => line.Contains($"\t{old.Address}\t"))
                .Select(static line => line.Split(' ', '\t')[1]));
    }

    private static void Kill(Agent agent)
    {
        agent.Process.Send(Signal.Kill);
        agent.Process.WaitForExit();
    }

    private Agent StartBalancer(Agent seed, string? log = null)
    {
        string script = Write("record.sh", $"""
            cd '{Folder}' || exit
            cut -f 1-3 | grep -v '^balancer' | sed "s/^/$SERF_EVENT /" >> "$1"
            """);
        string[] flags =
        [
            $"-join={seed.Gossip}", $"-event-store={PathOf("store")}",
            $"-event-handler=member-join=sh {script} {log ?? "joins"}",
            $"-event-handler=member-leave,member-failed=sh {script} {log ?? "gone"}",
        ];
        return Keep(new Agent(Binaries.Ours, "balancer", _address, flags)).Started();
    }
}
