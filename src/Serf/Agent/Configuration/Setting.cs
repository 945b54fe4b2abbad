using System;
using Serf.Formats.Json;
using Serf.Primitives;

namespace Serf.Agent.Configuration;

/// <summary>
/// The definition of one setting. Flags, configuration files, <c>-check</c>, help, completion and the
/// reference page are all generated from it.
/// </summary>
internal abstract class Setting
{
    /// <summary>Adds the new setting to <see cref="Settings.All"/>.</summary>
    /// <param name="key"><c>node_name</c>, or <c>mdns.interface</c> for a key inside an object.</param>
    /// <param name="topic">Heading in the help.</param>
    /// <param name="type">The type as named on the reference page.</param>
    protected Setting(string key, string topic, string type)
    {
        Key = key;
        Topic = topic;
        Type = type;
        Settings.All.Add(this);
    }

    public string Key { get; }

    public string Topic { get; }

    public string Type { get; }

    /// <summary>The flag and its value: <c>retry-interval=TIME</c>. Empty for none.</summary>
    public string Flag { get; init; } = "";

    /// <summary>The explanation. The help of the agent shows the first sentence only.</summary>
    public required string Help { get; init; }

    /// <summary>The default in words, where it depends on other things.</summary>
    public string? ComputedDefault { get; init; }

    /// <summary>Whether a reload applies it. Other settings take effect at the next start.</summary>
    public bool IsReloaded { get; init; }

    /// <summary>Names that people use for it by mistake, in addition to its flag name.</summary>
    public string[] WrongNames { get; init; } = [];

    /// <summary>The fixed default as in a file, without quotes; empty if it is false or zero.</summary>
    public abstract string FixedDefault { get; }

    public string DefaultText => ComputedDefault ?? FixedDefault;

    public string FlagName => Flag.Split('=')[0];

    /// <summary>The only values that are accepted; empty if there are many.</summary>
    public string[] Choices => Flag.Contains('|') ? Flag[(FlagName.Length + 1)..].Split('|') : [];

    /// <summary>The key of the object around it; empty for most settings.</summary>
    public string Parent => Key[..Math.Max(Key.LastIndexOf('.'), 0)];

    /// <summary>The key inside its object.</summary>
    public string Name => Key[(Key.LastIndexOf('.') + 1)..];

    /// <summary>The explanation of the flag, with its default.</summary>
    public virtual string FlagHelp => Summary + (DefaultText.Length > 0 ? $" Default: {DefaultText}." : "");

    protected string Summary => Help.Split(". ")[0].TrimEnd('.') + ".";

    /// <summary>Reads the value of a file, which is not null, or adds an error.</summary>
    public abstract void Read(JsonValue value, ConfigDecoding decoding);

    /// <param name="showsSecrets">False to mask them.</param>
    public abstract void Write(AgentConfig config, JsonWriter json, bool showsSecrets);

    /// <summary>Merges a later source's value into an earlier source's value.</summary>
    public abstract object Merge(object earlier, object later);

    public bool IsSame(AgentConfig left, AgentConfig right) => TextOf(left) == TextOf(right);

    /// <summary>The error for a wrong value. <see cref="SettingErrors"/> adds a hint.</summary>
    public SerfException Reject(string text) => new(text) { Setting = Key };

    /// <summary>The value as written in a file.</summary>
    public string TextOf(AgentConfig config)
    {
        JsonWriter json = new(isIndented: true);
        Write(config, json, showsSecrets: true);
        return json.ToString();
    }
}

/// <summary>A setting with a value of type <typeparamref name="T"/>.</summary>
/// <param name="none">The default of most settings of this type.</param>
internal abstract class Setting<T>(string key, string topic, string type, T none)
    : Setting(key, topic, type)
    where T : notnull
{
    public T Default { get; init; } = none;

    public sealed override string FixedDefault => IsGiven(Default) ? TextOf(new AgentConfig()).Trim('"') : "";

    /// <summary>Whether the value is set. Empty and zero values mean "not set".</summary>
    public abstract bool IsGiven(T value);

    public sealed override void Write(AgentConfig config, JsonWriter json, bool showsSecrets) =>
        Write(config.Get(this), json, showsSecrets);

    public sealed override object Merge(object earlier, object later) => Merge((T)earlier, (T)later);

    protected abstract void Write(T value, JsonWriter json, bool showsSecrets);

    protected virtual T Merge(T earlier, T later) => later;
}
