using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Kept;

namespace Serf.Agent.Json;

/// <summary>The JSON of <c>serf kept</c> and <c>GET /v1/kept</c>.</summary>
internal static class KeptJson
{
    public static JsonWriter Write(JsonWriter json, List<KeptStatus> statuses)
    {
        json.BeginObject().Key("kept"u8).BeginArray();
        foreach (KeptStatus status in statuses.FindAll(static one => !one.IsDeleted))
        {
            json.BeginObject().Text("name"u8, status.Name.Span);
            json.Text("version"u8, LabelOf(status.Record)).Text("before"u8, LabelOf(status.Before));
            json.Text("target"u8, status.Record?.Target?.ToString() ?? "");
            json.Key("unfinished"u8).Bool(status.IsUnfinished).Key("uniform"u8).Bool(status.IsUniform);
            json.Text("signer"u8, status.Signer).Text("warning"u8, status.Warning).Key("nodes"u8).BeginArray();
            foreach (KeptNode node in status.Nodes)
            {
                json.BeginObject().Text("name"u8, node.Name).Text("state"u8, node.State);
                json.Text("version"u8, node.Version).EndObject();
            }

            json.EndArray().EndObject();
        }

        return json.EndArray().EndObject();
    }

    private static string LabelOf(UserEvent? record) => record is null ? "" : KeptEntry.LabelOf(record);
}
