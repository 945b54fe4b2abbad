using System.Collections.Generic;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Formats.Json;

/// <summary>Statistics, keys and handlers as commands and the HTTP port represent them in JSON.</summary>
internal static class ReportJson
{
    /// <summary>
    /// The statistics by name, with the number of members that run each release of Serf.Native. The original
    /// agent does not report releases.
    /// </summary>
    public static List<Section> Sections(IReadOnlyList<Section> stats, IReadOnlyList<RpcMember> members)
    {
        Dictionary<string, int> counts = [];
        for (int index = 0; index < members.Count; index++)
        {
            if (members[index].Release is { Length: > 0 } release)
            {
                counts[release] = counts.GetValueOrDefault(release) + 1;
            }
        }

        List<KeyValuePair<ByteString, ByteString>> entries = [];
        foreach ((string release, int count) in counts)
        {
            entries.Add(new(ByteString.FromText(release), ByteString.FromText($"{count}")));
        }

        List<Section> sections = [.. stats];
        if (entries.Count > 0)
        {
            sections.Add(new("releases", Tags.From(entries)));
        }

        sections.Sort(static (left, right) => string.CompareOrdinal(left.Key, right.Key));
        return sections;
    }

    /// <summary>Adds an object with a nested object for each section.</summary>
    public static JsonWriter Info(JsonWriter json, List<Section> sections)
    {
        json.BeginObject();
        foreach ((string section, Tags entries) in sections)
        {
            json.Key(ByteText.ToBytes(section)).Texts(entries.Entries);
        }

        return json.EndObject();
    }

    /// <summary>Adds an object with the outcome of a change of keys, or with their list.</summary>
    public static JsonWriter Keys(JsonWriter json, KeyReport report, bool isList, string? error)
    {
        json.BeginObject().Number("nodes"u8, report.NodeCount);
        if (isList)
        {
            json.Key("keys"u8).BeginObject();
            foreach ((string listed, int count) in report.Keys)
            {
                json.Number(ByteText.ToBytes(listed), count);
            }

            json.EndObject();
        }

        return json.Key("messages"u8).Texts([.. report.Messages]).Text("error"u8, error).EndObject();
    }

    /// <summary>Adds an object with the steps of a rotation that were done.</summary>
    public static JsonWriter Rotation(JsonWriter json, List<string> steps, string? error) =>
        json.BeginObject().Key("steps"u8).Texts(steps).Text("error"u8, error).EndObject();

    /// <summary>Adds an array with an object for each handler.</summary>
    public static JsonWriter Handlers(JsonWriter json, IReadOnlyList<HandlerState> handlers)
    {
        json.BeginArray();
        foreach (HandlerState handler in handlers)
        {
            json.BeginObject()
                .Text("events"u8, handler.Events)
                .Text("command"u8, handler.Command)
                .Key("worker"u8).Bool(handler.IsWorker)
                .Key("running"u8).Bool(handler.IsRunning)
                .Number("waiting"u8, handler.Waiting)
                .Key("position"u8);
            (handler.Position < 0 ? json.Literal("null"u8) : json.Number(handler.Position))
                .Text("last_status"u8, handler.LastStatus)
                .Text("pause"u8, handler.Pause);
            (handler.Job.Length > 0 ? json.Text("item"u8, handler.Job) : json).EndObject();
        }

        return json.EndArray();
    }
}
