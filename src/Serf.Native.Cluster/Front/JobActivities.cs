using System.Collections.Generic;
using System.Diagnostics;

namespace Serf.Native.Front;

/// <summary>The activities of jobs, with OpenTelemetry's names for messaging.</summary>
internal static class JobActivities
{
    private static readonly ActivitySource _source = new("Serf.Native");

    /// <summary>The W3C <c>traceparent</c> of the current activity; empty for none.</summary>
    public static string CurrentTrace => Activity.Current is { IdFormat: ActivityIdFormat.W3C, Id: { } id } ? id : "";

    public static Activity? StartSend(string queue) =>
        _source.StartActivity("send " + queue, ActivityKind.Producer, parentContext: default, TagsOf("send", queue));

    /// <param name="trace">The sender's <see cref="CurrentTrace"/>.</param>
    public static Activity? StartRun(ClusterJob job, string? trace)
    {
        string name = "process " + job.Queue;
        bool hasParent = ActivityContext.TryParse(trace, traceState: null, isRemote: true, out ActivityContext parent);
        Activity? activity = _source.StartActivity(name, ActivityKind.Consumer, parent, TagsOf("process", job.Queue));

        // Without a listener, logs and outgoing requests still get the trace, as in a request to ASP.NET Core.
        if (activity is null && hasParent)
        {
            activity = new Activity(name).SetParentId(parent.TraceId, parent.SpanId, parent.TraceFlags).Start();
        }

        return activity?.SetJobId(job.Id).SetTag("serf.job.attempt", job.Attempt);
    }

    public static Activity SetJobId(this Activity activity, string id) => activity.SetTag("messaging.message.id", id);

    private static KeyValuePair<string, object?>[] TagsOf(string operation, string queue) =>
    [
        new("messaging.system", "serf"), new("messaging.operation.name", operation),
        new("messaging.operation.type", operation), new("messaging.destination.name", queue),
    ];
}
