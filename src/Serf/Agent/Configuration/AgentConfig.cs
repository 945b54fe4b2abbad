using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>The settings from one source (a file, the environment or the flags), or from all merged.</summary>
internal sealed class AgentConfig
{
    /// <summary>The value of <c>event_store</c> for an agent without one.</summary>
    public const string StoreOff = "off";

    private readonly Dictionary<Setting, object> _values = [];

    // Source locations by setting and item, such as: 'profile' on line 4 of '/etc/serf/a.json'.
    private readonly Dictionary<(Setting Setting, string Item), string> _places = [];

    private readonly List<Setting> _turnedOff = [];

    /// <summary>Whether a gossip key is given, in any way.</summary>
    public bool HasKey => Array.Exists(AgentSecrets.Keys, Has);

    /// <summary>Whether the node looks for other nodes by itself.</summary>
    public bool FindsPeers => Has(Settings.StartJoin) || Has(Settings.RetryJoin) || Has(Settings.Discover);

    /// <summary>
    /// The agent has no default store, because it asks for the cluster's past at each start. Users of HashiCorp Serf
    /// rebuild a node's state that way, and a store would skip the events that the node has handled.
    /// </summary>
    public bool ReplaysAtEachStart =>
        Get(Settings.ReplayOnJoin) && Get(Settings.SnapshotPath).Length == 0 && !Has(Settings.EventStore);

    public bool IsStoreOff => Get(Settings.EventStore) == StoreOff || ReplaysAtEachStart;

    /// <summary>The directory of the event store if a setting names it; otherwise empty.</summary>
    public string ConfiguredStore => IsStoreOff ? "" : Get(Settings.EventStore);

    /// <summary>The directory of the default store; empty if there is another store, or none.</summary>
    public string DefaultStore { get; set; } = "";

    /// <summary>The directory of the event store; empty for none.</summary>
    public string StorePath => DefaultStore.Length > 0 ? DefaultStore : ConfiguredStore;

    /// <summary>Null if it is not set.</summary>
    public int? HandlerConcurrency => Has(Settings.HandlerConcurrency) ? Get(Settings.HandlerConcurrency) : null;

    public NodeLifetime Lifetime =>
        Has(Settings.Ephemeral) ? NodeLifetime.Ephemeral
        : Has(Settings.ReturnsAfterStop) ? NodeLifetime.Lasting
        : NodeLifetime.Unspecified;

    /// <returns>The value, or the default if the setting is not set.</returns>
    public T Get<T>(Setting<T> setting)
        where T : notnull => _values.TryGetValue(setting, out object? value) ? (T)value : setting.Default;

    public bool Has(Setting setting) => _values.ContainsKey(setting);

    /// <summary>Whether a source says false. That overrides a variable, but not a file.</summary>
    public bool TurnsOff(Setting setting) => _turnedOff.Contains(setting);

    /// <summary>
    /// Merges a value into the current one: lists and objects are extended, and other values are replaced. An
    /// empty or zero value changes nothing.
    /// </summary>
    public void Add<T>(Setting<T> setting, T value)
        where T : notnull
    {
        if (setting.IsGiven(value))
        {
            Add((Setting)setting, value);
        }
        else if (setting is BoolSetting)
        {
            _turnedOff.Add(setting);
        }
    }

    public void Remove(Setting setting)
    {
        _values.Remove(setting);
        _turnedOff.RemoveAll(one => one == setting);
    }

    /// <summary>Merges a later source into this one.</summary>
    public void Merge(AgentConfig later)
    {
        _turnedOff.AddRange(later._turnedOff);
        foreach ((Setting setting, object value) in later._values)
        {
            _places.Remove((setting, ""));
            if (value is SortedDictionary<string, string> texts)
            {
                foreach (string name in texts.Keys)
                {
                    _places.Remove((setting, name));
                }
            }

            Add(setting, value);
        }

        foreach (((Setting Setting, string Item) name, string place) in later._places)
        {
            _places[name] = place;
        }
    }

    /// <summary>Records the location of a setting in a file or in the environment.</summary>
    /// <param name="item">An element of a list or the name of a tag; empty for the setting itself.</param>
    public void AddPlace(Setting setting, string place, string item) => _places[(setting, item)] = place;

    /// <summary>Whether the value comes from a file or a variable.</summary>
    public bool HasPlace(Setting setting, string item = "") => _places.ContainsKey((setting, item));

    public bool IsFromVariable(Setting setting, string item) =>
        _places.TryGetValue((setting, item), out string? place)
        && place.StartsWith(ConfigVariables.Prefix, StringComparison.Ordinal);

    /// <returns><c> ('profile' on line 4 of '/etc/serf/a.json')</c>, or an empty string if the location is
    /// unknown.</returns>
    public string PlaceOf(Setting setting, string item = "") =>
        _places.TryGetValue((setting, item), out string? place) ? $" ({place})" : "";

    /// <param name="meant">The suggested value, or null.</param>
    /// <returns>
    /// <c>See 'profile' on line 4 of '/etc/serf/a.json'. Did you mean "lan"?</c>, or null.
    /// </returns>
    public string? Hint(Setting setting, string item, string? meant)
    {
        string see = _places.TryGetValue((setting, item), out string? place) ? $"See {place}" : "";
        string suggestion = meant is null ? "" : $"Did you mean {GoText.Quote(meant)}?";
        string hint = see + (see.Length > 0 && suggestion.Length > 0 ? ". " : "") + suggestion;
        return hint.Length > 0 ? hint : null;
    }

    /// <summary>A file with these settings. Secrets are masked; there is no newline at the end.</summary>
    public string ToJson() => ToJson(Settings.All, showsSecrets: false);

    /// <summary>A file with only the settings that are set or turned off, including secrets.</summary>
    public string ToFile() => ToJson(Settings.All.FindAll(one => Has(one) || TurnsOff(one)), showsSecrets: true) + "\n";

    private string ToJson(List<Setting> settings, bool showsSecrets)
    {
        JsonWriter json = new(isIndented: true);
        json.BeginObject();
        string parent = "";
        foreach (Setting setting in settings)
        {
            if (setting.Parent != parent)
            {
                _ = parent.Length > 0 ? json.EndObject() : json;
                parent = setting.Parent;
                _ = parent.Length > 0 ? json.Key(ByteText.ToBytes(parent)).BeginObject() : json;
            }

            setting.Write(this, json.Key(ByteText.ToBytes(setting.Name)), showsSecrets);
        }

        _ = parent.Length > 0 ? json.EndObject() : json;
        return json.EndObject().ToString();
    }

    /// <summary>Changed keys that a reload does not apply.</summary>
    /// <param name="running">The settings that the agent was started with.</param>
    public List<string> NeedingRestart(AgentConfig running) =>
        Settings.All.FindAll(setting => !setting.IsReloaded && !setting.IsSame(running, this))
            .ConvertAll(static setting => setting.Key);

    private void Add(Setting setting, object value) => _values[setting] =
        _values.TryGetValue(setting, out object? earlier) ? setting.Merge(earlier, value) : value;
}
