using System.Collections.Generic;

namespace Serf.Cluster.Health;

/// <summary>Says what ends an alarm of a member (<c>docs/protocol/alarms.md#remedies</c>).</summary>
internal static class Remedies
{
    public const string OfUnjoinedNode = "Start its peers, or let it reach them";
    public const string OfDisk = "Free space on that disk, or repair it. The agent then recovers by itself";
    public const string OfClock = "Set the clock there, for example with: timedatectl set-ntp true";
    public const string OfReload = "To see what is wrong, and to try again, run there: serf reload";

    public const string OfStoppingMember =
        "It waits for its running jobs or commands, and begins no others. To see there what runs: serf handlers";

    public const string OfLostPings =
        "Let UDP through on the gossip port in both directions, or reduce the load on that server and its network";

    public const string OfMissingStore =
        "Set event_store there to a directory that the agent can write, or to off, and restart the agent";

    public const string OfLostEvents = "Read the agent's log. A member that is down may still bring the events. "
        + "Otherwise send them again if they are needed. This ends when all have arrived, or after 10 minutes";

    public const string OfUnreachableHandler = "Start it, or correct the handler's URL and reload. Its events wait "
        + "meanwhile. To see the URL there: serf handlers";

    public const string OfHangingHandler = "Kill its process. Give it the option timeout:, within which a long run "
        + "raises no alarm. To see there what runs: serf handlers";

    public const string OfHandlerBehind = "A full store drops the oldest events. Fix the handler or make it faster, "
        + "send less, or raise event_store_size. To see there what it waits for: serf handlers";

    public static string OfFailedEvents(string name) =>
        $"Fix the cause, and run: serf event -retry-failed {ShellWord.Of(name, "NAME")}";

    /// <summary>For a failure that no event store keeps.</summary>
    /// <param name="id">Empty unless the run was for a user event.</param>
    public static string OfFailedHandler(string id) => id.Length == 0
        ? "This ends 10 minutes after the last failure. Mend the cause, which the agent's log shows"
        : "This ends 10 minutes after the last failure. Or mend the cause, and run: "
            + $"serf event -retry={ShellWord.Of(id, "ID")}";

    public static string OfMissing(List<string> nodes) => nodes is [{ } only]
        ? "Start it, or repair its network. If it is gone for good: serf force-leave -prune "
            + ShellWord.Of(only, "NODE")
        : "Start them, or repair their network. For each that is gone for good: serf force-leave -prune NODE";
}
