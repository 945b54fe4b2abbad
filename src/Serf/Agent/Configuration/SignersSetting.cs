using System;
using System.Collections.Generic;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>Names of events and queries, each with a list of signers. Each source adds its own.</summary>
internal sealed class SignersSetting(string key, string topic)
    : Setting<SortedDictionary<string, List<string>>>(key, topic, "object of lists", [])
{
    public override bool IsGiven(SortedDictionary<string, List<string>> value) => value.Count > 0;

    public override void Read(JsonValue value, ConfigDecoding decoding)
    {
        SortedDictionary<string, List<string>> entries = new(StringComparer.Ordinal);
        foreach (JsonValue entry in decoding.MembersOf(Key, value).Values)
        {
            List<string> signers = entries[entry.Name] = [];
            string place = $"'{Key}[{entry.Name}]'";
            if (!Signers.IsName(entry.Name))
            {
                decoding.AddError($"{place}: expected a name, which may end with *", entry.Line);
            }

            if (entry.Kind != JsonKind.List)
            {
                decoding.AddError($"{place}: expected a list, got {entry.KindName}", entry.Line);
                continue;
            }

            decoding.RecordPlace(this, entry, entry.Name);
            foreach (JsonValue item in entry.Items)
            {
                string text = item.Kind == JsonKind.Text ? item.Text : "";
                if (Signer.Parse(text, out string error) is not null || text == Signers.Unsigned
                    || (text == Signers.Widest && entry.Name != Signers.Widest))
                {
                    signers.Add(item.Text);
                }
                else
                {
                    decoding.AddError($"{place}: {error}", item.Line);
                }
            }
        }

        decoding.Config.Add(this, entries);
    }

    protected override SortedDictionary<string, List<string>> Merge(
        SortedDictionary<string, List<string>> earlier, SortedDictionary<string, List<string>> later)
    {
        SortedDictionary<string, List<string>> all = new(earlier, StringComparer.Ordinal);
        foreach ((string name, List<string> signers) in later)
        {
            all[name] = earlier.TryGetValue(name, out List<string>? known) ? [.. known, .. signers] : signers;
        }

        return all;
    }

    protected override void Write(
        SortedDictionary<string, List<string>> value, JsonWriter json, bool showsSecrets)
    {
        json.BeginObject();
        foreach ((string name, List<string> signers) in value)
        {
            json.Key(ByteText.ToBytes(name)).Texts(signers);
        }

        json.EndObject();
    }
}
