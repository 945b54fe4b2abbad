using System.Collections.Generic;
using Serf.Cluster.Health;
using Serf.Deploys.Formats;

namespace Serf.Formats.Json;

/// <summary>The alarms in <c>serf top -format=json</c> and <c>GET /v1/alarms</c>.</summary>
internal static class AlarmJson
{
    /// <summary>Adds the fields to an open object.</summary>
    public static JsonWriter AddFields(JsonWriter json, AlarmReport report)
    {
        Write(json.Key("alarms"u8), report.Alarms).Key("unanswered"u8).Texts(report.Unanswered);
        if (report.Notices.Count > 0)
        {
            Write(json.Key("notices"u8), report.Notices);
        }

        if (report.Turns.Stopped.Count > 0)
        {
            json.Key("stopped"u8).Texts(report.Turns.Stopped.ConvertAll(static name => name.ToString()));
        }

        return TurnJson.AddField(json, report.Turns.Claims);
    }

    private static JsonWriter Write(JsonWriter json, List<Alarm> alarms)
    {
        json.BeginArray();
        foreach (Alarm alarm in alarms)
        {
            json.BeginObject().Text("kind"u8, alarm.Kind).Text("name"u8, alarm.Name);
            json.Text("text"u8, alarm.Text).Text("reason"u8, alarm.Reason).Text("id"u8, alarm.Id);
            json.Key("nodes"u8).Texts(alarm.Nodes).Text("remedy"u8, alarm.Remedy).EndObject();
        }

        return json.EndArray();
    }
}
