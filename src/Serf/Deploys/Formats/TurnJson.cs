using System.Collections.Generic;
using Serf.Deploys.Turns;
using Serf.Formats.Json;

namespace Serf.Deploys.Formats;

/// <summary>The field <c>turns</c>, which says what runs and who waits.</summary>
internal static class TurnJson
{
    /// <summary>Adds it to an open object, unless it would be empty.</summary>
    public static JsonWriter AddField(JsonWriter json, List<TurnClaim> claims)
    {
        if (claims.Count == 0)
        {
            return json;
        }

        json.Key("turns"u8).BeginArray();
        foreach (TurnClaim claim in claims)
        {
            bool isCommand = claim.Kind == TurnKind.Command;
            bool isWaiting = claim.Stage == TurnStage.Waiting || claim.WaitsFor.Length > 0;
            json.BeginObject().Text("kind"u8, KindOf(claim)).Text("name"u8, isCommand ? "" : claim.Name.ToString());
            json.Text("version"u8, isCommand ? "" : claim.Label).Text("state"u8, isWaiting ? "waiting" : "running");
            json.Text("node"u8, claim.Node).Text("signer"u8, claim.Signer);
            json.Text("waits_for"u8, claim.WaitsFor).Text("text"u8, claim.Description).EndObject();
        }

        return json.EndArray();
    }

    private static string KindOf(TurnClaim claim) => claim switch
    {
        { IsOfServer: true } => "installation",
        { IsRollback: true } => "rollback",
        { Kind: TurnKind.Deploy } => "deploy",
        { Kind: TurnKind.Command } => "command",
        _ => "event",
    };
}
