using System.Text;
using Serf.Http.Metrics;
using Serf.Rpc.Server;

namespace Serf.Http.Endpoints;

/// <summary>The health checks and the metrics over HTTP.</summary>
internal sealed class MonitorEndpoints(IClientAgent agent, MetricsPage metrics)
{
    public HttpRoute[] Routes() =>
    [
        new("GET /healthz", HttpRight.None, static request => RespondText(request, 200, "ok")),
        new("GET /readyz", HttpRight.None, request => agent.UnhealthyReason is { } reason
            ? RespondText(request, 503, reason)
            : RespondText(request, 200, "ready")),
        new("GET /metrics", HttpRight.Monitor, request => request.Parameters.Rest() ?? RespondMetrics(request)),
    ];

    // Parameters are ignored, because monitors add their own to get past caches.
    private static HttpError? RespondText(HttpRequest request, int status, string line)
    {
        request.Session.Reply(status, HttpRouter.TextType, Encoding.UTF8.GetBytes(line + "\n"));
        return null;
    }

    private HttpError? RespondMetrics(HttpRequest request)
    {
        request.Hold();
        MetricsPage page = request.Caller >= HttpCaller.Reader ? metrics : metrics.WithoutArguments;
        page.Read(request.Now, text => request.Session.Reply(200, "text/plain; version=0.0.4; charset=utf-8", text));
        return null;
    }
}
