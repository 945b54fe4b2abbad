using Serf.Deploys.Formats;
using Serf.Http;
using Serf.Rpc.Server;

namespace Serf.Deploys.Http;

/// <summary>Deploys and kept events over HTTP.</summary>
internal sealed class KeptEndpoints(IClientAgent agent)
{
    public HttpRoute[] Routes() => [new("GET /v1/kept", HttpRight.Read, List)];

    private HttpError? List(HttpRequest request) =>
        request.Parameters.Rest() ?? request.Reply(KeptJson.Write(new(), agent.Kept(), claims: []));
}
