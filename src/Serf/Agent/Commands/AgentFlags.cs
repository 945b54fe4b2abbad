using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Cli.Parsing;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Commands;

/// <summary>The flags of <c>serf agent</c>: those from the settings table, plus three more.</summary>
internal sealed class AgentFlags
{
    // Each copies the value of one flag into a configuration.
    private readonly Dictionary<Setting, Action<AgentConfig>> _copies = [];
    private readonly Flag<List<string>> _configPaths;
    private readonly Flag<bool> _check;

    public AgentFlags()
    {
        foreach (Setting setting in Settings.All)
        {
            if (setting.Flag.Length > 0)
            {
                _copies.Add(setting, Declare(setting, setting.FlagName));
            }
        }

        _configPaths = Set.AddList("config-file");
        Set.AddAlias("config-dir", "config-file");
        _check = Set.AddBool("check");
    }

    public FlagSet Set { get; } = new();

    /// <summary>The log format, which is available even if another flag is invalid.</summary>
    public string LogFormat
    {
        get
        {
            AgentConfig config = new();
            _copies[Settings.LogFormat](config);
            return config.Get(Settings.LogFormat);
        }
    }

    /// <exception cref="SerfException">A tag or a duration is invalid.</exception>
    public AgentArguments Read()
    {
        AgentConfig config = new();
        foreach (Action<AgentConfig> copyTo in _copies.Values)
        {
            copyTo(config);
        }

        return new AgentArguments(config, _configPaths.Value, _check.Value);
    }

    // Invalid tags and durations are not flag syntax errors: HashiCorp Serf reports them without the help.
    private Action<AgentConfig> Declare(Setting setting, string name) => setting switch
    {
        TextSetting { IsSecret: true } secret => Copy(secret, Set.AddSecret(name), static value => value),
        TextSetting text => Copy(text, Set.AddText(name), static value => value),
        BoolSetting { IsFlagNegative: true } positive => CopyOpposite(positive, Set.AddBool(name)),
        BoolSetting flag => Copy(flag, Set.AddBool(name), static value => value),
        NumberSetting number => Copy(number, Set.AddInt(name), static value =>
            (int)Math.Clamp(value, int.MinValue, int.MaxValue)),
        DurationSetting duration => Copy(duration, Set.AddText(name), value => ParseDuration(name, value)),
        ListSetting list => Copy(list, Set.AddList(name), static values => values),
        MapSetting map => Copy(map, Set.AddList(name), ParsePairs),
        _ => throw new ArgumentException(setting.Key),
    };

    private static Action<AgentConfig> Copy<TFlag, TSetting>(
        Setting<TSetting> setting, Flag<TFlag> flag, Func<TFlag, TSetting> convert)
        where TSetting : notnull => config =>
    {
        if (flag.IsSet)
        {
            config.Add(setting, convert(flag.Value));
        }
    };

    private static Action<AgentConfig> CopyOpposite(BoolSetting setting, Flag<bool> flag) => config =>
    {
        if (flag.Value)
        {
            config.Add(setting, false);
        }
    };

    private static TimeSpan ParseDuration(string name, string text)
    {
        if (text.Length == 0)
        {
            return TimeSpan.Zero;
        }

        if (GoDuration.TryParse(text, out TimeSpan duration, out string? error))
        {
            return duration;
        }

        string question = DurationHint.Of(text) is { } meant ? $". Did you mean {GoText.Quote(meant)}?" : "";
        throw new SerfException("Error: " + error) { Hint = $"See -{name}{question}" };
    }

    private static SortedDictionary<string, string> ParsePairs(List<string> pairs)
    {
        SortedDictionary<string, string> texts = new(StringComparer.Ordinal);
        foreach (string pair in pairs)
        {
            int equals = pair.IndexOf('=', StringComparison.Ordinal);
            if (equals <= 0)
            {
                throw new SerfException($"Error: Invalid tag: '{pair}'");
            }

            texts[pair[..equals]] = pair[(equals + 1)..];
        }

        return texts;
    }
}
