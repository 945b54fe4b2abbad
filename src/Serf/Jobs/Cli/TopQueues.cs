using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cluster.Health;
using Serf.Jobs.Handlers;
using Serf.Jobs.WorkQueue;
using Serf.Primitives.Text;

namespace Serf.Jobs.Cli;

/// <summary>The queues in <c>serf top</c>. A queue is red only while it has an alarm.</summary>
internal static class TopQueues
{
    private const int NameCountMax = 3;

    public static Colour ColourOf(QueueSummary queue, AlarmReport report)
    {
        if (report.Alarms.Exists(alarm => alarm.IsOfQueue && alarm.Name == $"{queue.Name}"))
        {
            return Colour.Bad;
        }

        return queue.WaitingCount > 0 ? Colour.Warning : Colour.None;
    }

    /// <summary>Sentences about the workers that do not answer. They are no alarms, since a job may be long.</summary>
    public static IEnumerable<string> WorkerWarnings(List<QueueSummary> queues)
    {
        foreach (QueueSummary queue in queues)
        {
            if (queue.Workers.FindAll(static one => one.Trouble == HandlerTrouble.Unanswered) is [_, ..] unanswered)
            {
                yield return $"Queue {queue.Name}: the handler on {NamesOf(unanswered)} has not answered its first "
                    + "job. Does it hang, or not flush its output after each line? After a mend, kill its process";
            }

            if (queue.Workers.FindAll(static one => one.IsSilent) is [_, ..] silent)
            {
                yield return $"Queue {queue.Name}: the application on {NamesOf(silent)} does not answer";
            }
        }
    }

    private static string NamesOf(List<WorkerSummary> workers) =>
        NameList.Of(workers.ConvertAll(static worker => worker.Node), NameCountMax);
}
