using System;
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

        AddList(json, "failed_events"u8, report.FailedEvents, one =>
            json.Text("name"u8, one.Name).Text("node"u8, one.Node).Number("count"u8, one.Count));
        AddList(json, "backlogs"u8, report.Backlogs, one =>
            json.Text("node"u8, one.Node).Text("events"u8, one.Events).Number("waiting"u8, one.WaitingCount));
        return TurnJson.AddField(json, report.Turns.Claims);
    }

    private static void AddList<T>(JsonWriter json, ReadOnlySpan<byte> key, List<T> items, Action<T> addFields)
    {
        if (items.Count == 0)
        {
            return;
        }

        json.Key(key).BeginArray();
        foreach (T item in items)
        {
            json.BeginObject();
            addFields(item);
            json.EndObject();
        }

        json.EndArray();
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
