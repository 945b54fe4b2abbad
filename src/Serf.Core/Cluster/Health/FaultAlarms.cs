using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Jobs.Alarms;
using Serf.Once;
using Serf.Primitives.Text;

namespace Serf.Cluster.Health;

/// <summary>
/// The part of the <see cref="AlarmRules"/> that words what the nodes report about themselves. Faults of one kind and
/// name share an alarm.
/// </summary>
/// <inheritdoc cref="AlarmRules" path="/param"/>
internal sealed class FaultAlarms(List<MemberInfo> members, SortedDictionary<string, NodeSummary> summaries)
{
    private const int NameCountMax = 3;

    /// <param name="failedJobs">The alarms of the kind <see cref="Alarm.Once"/>.</param>
    public List<Alarm> List(List<Alarm> failedJobs)
    {
        List<Alarm> alarms = [];
        foreach ((string node, NodeSummary summary) in summaries)
        {
            // Nobody misses any other agent once it has stopped.
            if (summary.IsStopping && IsServer(node))
            {
                Add(alarms, new NodeFault(Alarm.MemberStopping), node);
            }

            foreach (NodeFault fault in summary.Faults)
            {
                if (fault.Kind != Alarm.OnceOverdue || IsOverdue(fault.Name, failedJobs))
                {
                    Add(alarms, fault, node);
                }
            }
        }

        List<FailedCount> failedEvents = FailedEvents();
        return alarms.ConvertAll(alarm => Word(alarm, failedEvents));
    }

    public List<FailedCount> FailedEvents() =>
    [
        .. summaries.SelectMany(static one => one.Value.Faults
            .Where(static fault => fault is { Kind: Alarm.HandlerFailed, EventCount: > 0 })
            .Select(fault => new FailedCount(one.Key, fault.Name, fault.EventCount))),
    ];

    public List<Backlog> Backlogs() =>
    [
        .. summaries.Where(static one => one.Value.Backlog is not null)
            .Select(static one => one.Value.Backlog! with { Node = one.Key }),
    ];

    private static void Add(List<Alarm> alarms, NodeFault fault, string node)
    {
        Alarm? same = alarms.Find(alarm => alarm.Kind == fault.Kind && alarm.Name == fault.Name);
        if (same is null)
        {
            alarms.Add(new(fault.Kind, fault.Name, "", fault.Reason, [node], fault.Id));
        }
        else if (same.Nodes[^1] != node)
        {
            same.Nodes.Add(node);
        }
    }

    private static Alarm Word(Alarm alarm, List<FailedCount> failedEvents)
    {
        string nodes = NameList.Of(alarm.Nodes, NameCountMax);
        string verb = alarm.Nodes.Count == 1 ? "is" : "are";
        return alarm.Kind switch
        {
            Alarm.MemberStopping => With($"{nodes} {verb} stopping", Remedies.OfStoppingMember),
            Alarm.OnceOverdue =>
                With($"Job {alarm.Name} is overdue", OnceRemedies.OfOverdueJob(alarm.Name)) with { Nodes = [] },
            Alarm.QueueFilesFull => With(
                $"Queue {alarm.Name}: no room on {nodes}, so large jobs are refused", QueueRemedies.OfFullFileStore),
            Alarm.ReloadFailed => With($"The configuration of {nodes} is not in effect", Remedies.OfReload),
            Alarm.NoStore => With($"{nodes} {verb} running without an event store", Remedies.OfMissingStore),
            Alarm.PingsLost => With($"Over 10% of the pings from {nodes} are lost", Remedies.OfLostPings),
            Alarm.HandlerUnreachable =>
                With($"The application for {alarm.Name} does not listen on {nodes}", Remedies.OfUnreachableHandler),
            Alarm.EventsLost => With($"Events were lost on {nodes}", Remedies.OfLostEvents),
            Alarm.HandlerHangs => With($"The handler for {alarm.Name} hangs on {nodes}", Remedies.OfHangingHandler),
            Alarm.HandlerBehind =>
                With($"The handler for {alarm.Name} is far behind on {nodes}", Remedies.OfHandlerBehind),
            Alarm.HandlerFailed when failedEvents.FindAll(one => one.Name == alarm.Name) is [_, ..] counts => With(
                $"A handler for {alarm.Name} has failed on {nodes}: {TextOf(counts, alarm.Nodes.Count)}",
                Remedies.OfFailedEvents(alarm.Name)),
            Alarm.HandlerFailed =>
                With($"A handler for {alarm.Name} has failed on {nodes}", Remedies.OfFailedHandler(alarm.Id)),

            // A later release knows more kinds.
            _ => With($"{alarm.Kind} on {nodes}", ""),
        };

        Alarm With(string text, string remedy) => alarm with { Text = text, Remedy = remedy };
    }

    private static string TextOf(List<FailedCount> counts, int nodeCount) => NameList.Of(
        counts.ConvertAll(one =>
            (one.Count == 1 ? "1 event" : $"{one.Count} events") + (nodeCount > 1 ? $" on {one.Node}" : "")),
        NameCountMax);

    private bool IsServer(string node) =>
        members.Exists(member => member.Lifetime == NodeLifetime.Lasting && $"{member.Name}" == node);

    private bool IsOverdue(string job, List<Alarm> failedJobs)
    {
        // That alarm names the cause.
        if (failedJobs.Exists(alarm => alarm.Name == job))
        {
            return false;
        }

        ulong hash = OnceTimeliness.HashOf(job);
        foreach (NodeSummary summary in summaries.Values)
        {
            if (summary.TimelyJobs.Contains(hash))
            {
                return false;
            }
        }

        return true;
    }
}
