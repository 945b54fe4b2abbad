using System.Collections.Generic;
using Serf.Cluster;
using Serf.Deploys.Kept;
using Serf.Deploys.Turns;
using Serf.Formats.Json;

namespace Serf.Deploys.Formats;

/// <summary>The JSON of <c>serf kept</c> and <c>GET /v1/kept</c>.</summary>
internal static class KeptJson
{
    public static JsonWriter Write(JsonWriter json, List<KeptStatus> statuses, List<TurnClaim> claims)
    {
        json.BeginObject().Key("kept"u8).BeginArray();
        foreach (KeptStatus status in statuses.FindAll(static one => !one.IsDeleted))
        {
            json.BeginObject().Text("name"u8, status.Name.Span);
            json.Text("version"u8, LabelOf(status.Record)).Text("before"u8, LabelOf(status.Before));
            json.Text("target"u8, status.Record?.Target?.ToString() ?? "");
            json.Key("unfinished"u8).Bool(status.IsUnfinished).Key("uniform"u8).Bool(status.IsUniform);
            json.Key("deploy"u8).Bool(status.IsDeploy).Key("lacks_files"u8).Bool(status.LacksFiles);
            json.Key("healthy"u8).Bool(status.IsHealthy);
            if (status.Unselected.Count > 0)
            {
                json.Key("unselected"u8).Texts(status.Unselected);
            }

            if (status.IsDeploy)
            {
                json.Key("spare_copies"u8).Bool(status.Record?.Details is not { HasSpareCopies: false });
                json.Key("holders"u8).Texts(status.Holders);
            }

            json.Text("signer"u8, status.Signer).Text("warning"u8, status.Warning).Key("nodes"u8).BeginArray();
            foreach (KeptNode node in status.Nodes)
            {
                json.BeginObject().Text("name"u8, node.Name).Text("state"u8, node.State);
                json.Text("version"u8, node.Version).EndObject();
            }

            json.EndArray().Key("versions"u8).BeginArray();
            status.History.ForEach(version => Write(json, status, version));
            json.EndArray().EndObject();
        }

        return TurnJson.AddField(json.EndArray(), claims).EndObject();
    }

    private static void Write(JsonWriter json, KeptStatus status, RememberedVersion version)
    {
        json.BeginObject().Text("version"u8, status.NameOf(version)).Text("state"u8, status.StateOf(version));
        json.Text("signer"u8, version.Signer).Key("signed"u8).Bool(version.Record.Signature is not null);
        json.Number("time"u8, version.Time).Number("node_count"u8, status.NodesOf(version).Count);
        json.Key("rollback"u8).Bool(version.Record.Details is { IsRollback: true }).EndObject();
    }

    private static string LabelOf(UserEvent? record) => record is null ? "" : KeptEntry.LabelOf(record);
}
