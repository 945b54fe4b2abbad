using System;
using System.Buffers;
using System.Collections.Generic;
using System.Globalization;
using Serf.Cluster.Signing;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>A setting that is a single value in a file, not as a list or an object.</summary>
internal abstract class ScalarSetting<T>(string key, string topic, string type, JsonKind kind, T none)
    : Setting<T>(key, topic, type, none)
    where T : notnull
{
    public sealed override void Read(JsonValue value, ConfigDecoding decoding)
    {
        if (value.Kind == kind)
        {
            FromJson(value, decoding);
        }
        else
        {
            decoding.AddTypeError(Key, kind, value, Suggest(value));
        }
    }

    /// <summary>Copies a value of the right kind.</summary>
    protected abstract void FromJson(JsonValue value, ConfigDecoding decoding);

    /// <returns>The suggested value, as it should be written in a file, or null.</returns>
    protected abstract string? Suggest(JsonValue value);
}

internal sealed class TextSetting(string key, string topic)
    : ScalarSetting<string>(key, topic, "string", JsonKind.Text, "")
{
    /// <summary>Whether the value is masked where it is shown.</summary>
    public bool IsSecret { get; init; }

    /// <summary>Whether the value names a file or a directory.</summary>
    public bool IsPath => Flag.Split('=') is [_, "PATH" or "DIR"];

    public override bool IsGiven(string value) => value.Length > 0;

    protected override void FromJson(JsonValue value, ConfigDecoding decoding) =>
        decoding.Config.Add(this, value.Text);

    protected override string? Suggest(JsonValue value)
    {
        // In quotes, the word would name a file or a directory.
        if (IsPath && value.Kind == JsonKind.Bool)
        {
            return this == Settings.EventStore && value.Text == "false" ? GoText.Quote(AgentConfig.StoreOff) : null;
        }

        return value.IsScalar && !IsSecret ? GoText.Quote(value.Text) : null;
    }

    protected override void Write(string value, JsonWriter json, bool showsSecrets) =>
        json.Text(IsSecret && !showsSecrets && value.Length > 0 ? SettingReview.Masked : value);
}

/// <summary>
/// A setting that is on or off. Where it is off by default, false means "not set": a later source cannot turn
/// it off again.
/// </summary>
internal sealed class BoolSetting(string key, string topic)
    : ScalarSetting<bool>(key, topic, "boolean", JsonKind.Bool, none: false)
{
    /// <summary>Whether the flag turns the setting off.</summary>
    public bool IsFlagNegative { get; init; }

    public override string FlagHelp =>
        IsFlagNegative ? $"Do not {char.ToLowerInvariant(Summary[0])}{Summary[1..]}" : base.FlagHelp;

    public override bool IsGiven(bool value) => value || Default;

    protected override void FromJson(JsonValue value, ConfigDecoding decoding) =>
        decoding.Config.Add(this, value.Text == "true");

    protected override string? Suggest(JsonValue value) => value.Text.Trim().ToLowerInvariant() switch
    {
        "true" or "yes" or "on" or "1" => "true",
        "false" or "no" or "off" or "0" => "false",
        _ => null,
    };

    protected override void Write(bool value, JsonWriter json, bool showsSecrets) => json.Bool(value);
}

internal sealed class NumberSetting(string key, string topic)
    : ScalarSetting<int>(key, topic, "number", JsonKind.Number, none: 0)
{
    /// <summary>Whether a negative number means "not set", like zero.</summary>
    public bool IsPositive { get; init; }

    public override bool IsGiven(int value) => IsPositive ? value > 0 : value != 0;

    // A fraction is truncated. A number beyond 32 bits is clamped, as with flags; one beyond 64 bits is
    // refused, where the original wraps it around.
    protected override void FromJson(JsonValue value, ConfigDecoding decoding)
    {
        double number = double.Parse(value.Text, CultureInfo.InvariantCulture);
        double whole = Math.Truncate(number);
        if (whole is < long.MinValue or >= -(double)long.MinValue)
        {
            decoding.AddError($"'{Key}' is out of range: {number}", value.Line);
            return;
        }

        int taken = (int)Math.Clamp(whole, int.MinValue, int.MaxValue);
        if (taken == number)
        {
            decoding.AdviseOfSign(this, value, taken);
        }
        else
        {
            decoding.Advise(this, value, $"is {number}, which is treated as {taken}");
        }

        decoding.Config.Add(this, taken);
    }

    protected override string? Suggest(JsonValue value) =>
        int.TryParse(value.Text, out int number) ? $"{number}" : null;

    protected override void Write(int value, JsonWriter json, bool showsSecrets) => json.Number(value);
}

internal sealed class DurationSetting(string key, string topic)
    : ScalarSetting<TimeSpan>(key, topic, "duration", JsonKind.Text, TimeSpan.Zero)
{
    public override bool IsGiven(TimeSpan value) => value != TimeSpan.Zero;

    protected override void FromJson(JsonValue value, ConfigDecoding decoding)
    {
        if (value.Text.Length == 0)
        {
            return;
        }

        if (GoDuration.TryParse(value.Text, out TimeSpan duration, out string? error))
        {
            decoding.AdviseOfSign(this, value, duration.Ticks);
            decoding.Config.Add(this, duration);
        }
        else
        {
            decoding.AddDurationError(this, value, error);
        }
    }

    protected override string? Suggest(JsonValue value) =>
        value.IsScalar && DurationHint.Of(value.Text) is { } meant ? GoText.Quote(meant) : null;

    protected override void Write(TimeSpan value, JsonWriter json, bool showsSecrets) =>
        json.Text(GoDuration.ToText(value));
}

/// <summary>A number of bytes, written with its unit: <c>256MiB</c>, <c>1.5G</c>.</summary>
internal sealed class SizeSetting(string key, string topic)
    : ScalarSetting<long>(key, topic, "size", JsonKind.Text, none: 0)
{
    private const double SizeMin = 1000;

    private static readonly SearchValues<char> _numberLetters = SearchValues.Create("0123456789.");

    private static readonly (string Unit, long Bytes)[] _units =
    [
        ("KiB", 1L << 10), ("MiB", 1L << 20), ("GiB", 1L << 30),
        ("kB", 1000), ("MB", 1_000_000), ("GB", 1_000_000_000),
    ];

    public override bool IsGiven(long value) => value != 0;

    protected override void FromJson(JsonValue value, ConfigDecoding decoding)
    {
        if (value.Text.Length == 0)
        {
            return;
        }

        double bytes = BytesOf(value.Text);
        if (bytes is >= SizeMin and < long.MaxValue)
        {
            // A fraction is rounded down to a size that a check can show.
            long whole = (long)bytes;
            decoding.Config.Add(this, whole % 1024 == 0 ? whole : whole - (whole % 1000));
            return;
        }

        string problem = bytes switch
        {
            < SizeMin => "must be at least 1kB",
            >= long.MaxValue => "is too large",
            _ => "is not a number with a unit, such as 64MiB or 1.5G",
        };
        string shown = GoText.Quote(SecretMask.Text(value.Text));
        decoding.AddError($"'{Key}' {problem}: {shown}", value.Line, Suggest(value));
    }

    protected override string? Suggest(JsonValue value) =>
        long.TryParse(value.Text, NumberStyles.None, CultureInfo.InvariantCulture, out long bytes) && bytes >= SizeMin
            ? GoText.Quote(ToText(bytes))
            : null;

    protected override void Write(long value, JsonWriter json, bool showsSecrets) => json.Text(ToText(value));

    /// <returns>NaN if the text is not a size. As in Kubernetes, 1G is 1000M, and 1Gi is 1024Mi.</returns>
    private static double BytesOf(string given)
    {
        string text = given.Trim();
        int end = text.AsSpan().IndexOfAnyExcept(_numberLetters) is >= 0 and int index ? index : text.Length;
        if (!double.TryParse(
            text.AsSpan(0, end), NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double count))
        {
            return double.NaN;
        }

        string unit = text[end..].TrimStart().ToLowerInvariant();
        if (count == 0 || unit == "b")
        {
            return count;
        }

        int power = unit.Length == 0 ? 0 : "kmgt".IndexOf(unit[0], StringComparison.Ordinal) + 1;
        if (power == 0 || unit[1..] is not ("" or "b" or "i" or "ib"))
        {
            return double.NaN;
        }

        double size = 1;
        for (; power > 0; power--)
        {
            size *= unit is [_, 'i', ..] ? 1024 : 1000;
        }

        return Math.Round(count * size);
    }

    private static string ToText(long bytes)
    {
        string unit = "kB";
        long size = 1000;
        foreach ((string next, long nextSize) in _units)
        {
            if (bytes % nextSize == 0 && nextSize > size)
            {
                (unit, size) = (next, nextSize);
            }
        }

        return $"{Math.Max(bytes / size, 1)}{unit}";
    }
}

/// <summary>A list of strings, to which each source adds its own.</summary>
internal sealed class ListSetting(string key, string topic)
    : Setting<IReadOnlyList<string>>(key, topic, "list of strings", [])
{
    /// <summary>Whether each string must be a <see cref="Signer"/>. An error then never quotes it.</summary>
    public bool HasSigners { get; init; }

    public override string FlagHelp => Summary + " May be repeated.";

    public override bool IsGiven(IReadOnlyList<string> value) => value.Count > 0;

    public override void Read(JsonValue value, ConfigDecoding decoding)
    {
        if (value.Kind != JsonKind.List)
        {
            string? meant = value.Kind != JsonKind.Text ? null
                : value.Text.Length == 0 ? "[]"
                : HasSigners ? "[\"PERSON:KEY\"]"
                : $"[{GoText.Quote(value.Text)}]";
            decoding.AddError(
                $"'{Key}': source data must be an array or slice, got {value.KindName}", value.Line, meant);
            return;
        }

        List<string> texts = [];
        for (int index = 0; index < value.Items.Count; index++)
        {
            JsonValue item = value.Items[index];
            if (HasSigners && Signer.Parse(item.Kind == JsonKind.Text ? item.Text : "", out string error) is null)
            {
                decoding.AddError($"'{Key}[{index}]': {error}", item.Line);
            }
            else if (decoding.ExpectText(this, $"{index}", item))
            {
                decoding.RecordPlace(this, item, item.Text);
                texts.Add(item.Text);
            }
        }

        decoding.Config.Add(this, texts);
    }

    protected override IReadOnlyList<string> Merge(
        IReadOnlyList<string> earlier, IReadOnlyList<string> later) => [.. earlier, .. later];

    protected override void Write(IReadOnlyList<string> value, JsonWriter json, bool showsSecrets) =>
        json.Texts(value);
}

/// <summary>A map of names to strings. A later source replaces only the names that it has itself.</summary>
internal sealed class MapSetting(string key, string topic)
    : Setting<SortedDictionary<string, string>>(key, topic, "object of strings", [])
{
    public override string FlagHelp => Summary + " May be repeated.";

    public override bool IsGiven(SortedDictionary<string, string> value) => value.Count > 0;

    public override void Read(JsonValue value, ConfigDecoding decoding)
    {
        SortedDictionary<string, string> texts = new(StringComparer.Ordinal);
        foreach (JsonValue item in decoding.MembersOf(Key, value).Values)
        {
            if (decoding.ExpectText(this, item.Name, item))
            {
                decoding.RecordPlace(this, item, item.Name);
                texts[item.Name] = item.Text;
            }
        }

        decoding.Config.Add(this, texts);
    }

    protected override SortedDictionary<string, string> Merge(
        SortedDictionary<string, string> earlier, SortedDictionary<string, string> later)
    {
        SortedDictionary<string, string> all = new(earlier, StringComparer.Ordinal);
        foreach ((string name, string text) in later)
        {
            all[name] = text;
        }

        return all;
    }

    protected override void Write(
        SortedDictionary<string, string> value, JsonWriter json, bool showsSecrets)
    {
        json.BeginObject();
        foreach ((string name, string text) in value)
        {
            json.Text(ByteText.ToBytes(name), text);
        }

        json.EndObject();
    }
}
