using System;
using System.Collections.Generic;
using Serf.Cluster.Handlers;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>Adds hints to refusals of settings: their location, and a suggested value.</summary>
internal static class SettingErrors
{
    public static SerfException Explain(SerfException rejection, AgentConfig config) =>
        rejection.Hint is not null || Settings.Find(rejection.Setting) is not { } setting ? rejection
        : new SerfException(rejection.Message)
        {
            Hint = setting == Settings.EncryptKey
                ? KeyHint(config)
                : config.Hint(setting, "", Suggest(setting, config)),
        };

    /// <param name="specification">The event handler that was refused.</param>
    public static SerfException ExplainHandler(
        SerfException rejection, string specification, AgentConfig config) => new(rejection.Message)
    {
        Hint = config.Hint(
            Settings.EventHandlers,
            specification,
            rejection.Hint ?? (rejection.IsUnknownWord ? HandlerHint.Of(specification) : null)),
    };

    // Does not show the key: one that is nearly right is still a secret.
    private static string KeyHint(AgentConfig config)
    {
        string file = config.Get(Settings.EncryptKeyFile);
        string? place = file.Length > 0
            ? $"See '{file}'"
            : config.Hint(Settings.EncryptKey, "", null);
        return (place is null ? "" : place + ". ") + "Create a key with 'serf keygen'";
    }

    private static string? Suggest(Setting setting, AgentConfig config) =>
        setting == Settings.Bind ? AddressHint.Of(config.Get(Settings.Bind))
        : setting == Settings.RpcAddress ? AddressHint.Of(config.Get(Settings.RpcAddress), "7373")
        : setting == Settings.HttpAddress ? AddressHint.Of(config.Get(Settings.HttpAddress), "7374")
        : setting is TextSetting text ? NearestName.Of(config.Get(text), setting.Choices)
        : null;
}

/// <summary>Suggests a correction for a malformed address.</summary>
internal static class AddressHint
{
    /// <param name="text">The wrong address of a listener.</param>
    /// <param name="usualPort">Port to suggest for a client listener, which needs a port or a socket file.
    /// Empty for gossip.</param>
    /// <returns>The right form, or null.</returns>
    public static string? Of(string text, string usualPort = "")
    {
        bool isForClients = usualPort.Length > 0;
        string meant = text.Trim();
        if (meant.Length == 0)
        {
            return null;
        }

        if (isForClients && (meant.StartsWith('/') || UnixEndPoint.HasScheme(meant)))
        {
            meant = meant.StartsWith('/') ? "unix://" + meant : meant;
            return meant != text ? meant : null;
        }

        int scheme = meant.IndexOf("://", StringComparison.Ordinal);
        meant = scheme < 0 ? meant : meant[(scheme + 3)..];
        int slash = meant.IndexOf('/', StringComparison.Ordinal);
        meant = slash < 0 ? meant : meant[..slash];
        meant = meant.StartsWith('*') ? "0.0.0.0" + meant[1..] : meant;
        bool isPort = meant.Length > 0 && !meant.AsSpan().ContainsAnyExceptInRange('0', '9');
        meant = isPort ? (isForClients ? "127.0.0.1:" : "0.0.0.0:") + meant
            : meant.Contains(':', StringComparison.Ordinal) && NodeAddress.TryParseIp(meant, 0, out _)
                ? $"[{meant}]"
            : meant;
        bool hasPort = HostPort.Split(meant, out string host, out string port) is null;

        // Commands and HTTP need no token by default. No suggestion opens their port to all hosts.
        if (isForClients && IsEveryHost(hasPort ? host : meant.Trim('[', ']')))
        {
            return null;
        }

        meant = isForClients && !hasPort ? $"{meant}:{usualPort}" : meant;
        bool isUsable = hasPort
            ? HostPort.ParsePort(port, out _) is null && IsHost(host)
            : IsHost(meant.Trim('[', ']')) || HostPort.Split(meant, out _, out _) is null;
        return isUsable && meant != text ? meant : null;
    }

    /// <summary>Whether a listener's host is a wildcard address.</summary>
    public static bool IsEveryHost(string host) => host.Length == 0
        || (NodeAddress.TryParseIp(host, 0, out NodeAddress address) && address.IsUnspecified);

    private static bool IsHost(string host) =>
        NodeAddress.TryParseIp(host, 0, out _) || JoinAddress.IsName(host);
}

/// <summary>Suggests events in place of unknown ones.</summary>
internal static class HandlerHint
{
    private const string MemberEvents = "member-join,member-leave,member-failed,member-update,member-reap";

    private static readonly string[] _options =
    [
        HandlerOptions.TimeoutWord, HandlerOptions.RetriesWord, HandlerOptions.ConcurrencyWord,
        HandlerOptions.PrefetchWord, HandlerOptions.FatalWord, HandlerOptions.BackoffWord, HandlerOptions.AuthWord,
    ];

    private static readonly string[] _types =
        [.. MemberEvents.Split(','), "user", "query", "one", HandlerRule.OnceWord, .. _options];

    private static readonly Dictionary<string, string> _others = new(StringComparer.OrdinalIgnoreCase)
    {
        ["join"] = "member-join",
        ["joined"] = "member-join",
        ["leave"] = "member-leave",
        ["left"] = "member-leave",
        ["failed"] = "member-failed",
        ["fail"] = "member-failed",
        ["update"] = "member-update",
        ["reap"] = "member-reap",
        ["member"] = MemberEvents,
        ["members"] = MemberEvents,
        ["member-*"] = MemberEvents,
        ["event"] = "user",
        ["retry"] = HandlerOptions.RetriesWord,
        ["all"] = "*",
        ["any"] = "*",
    };

    /// <param name="specification">Has an equals sign, and unknown events before it.</param>
    /// <returns>The suggested events, or a whole specification with them.</returns>
    public static string Of(string specification)
    {
        string events = specification[..specification.IndexOf('=', StringComparison.Ordinal)];
        if (SetsVariable(events))
        {
            return "*=" + specification;
        }

        foreach (string word in events.Split(','))
        {
            if ((IsType(word) && word != "one") || HandlerOptions.IsOption(word)
                || word.Split(':') is ["user" or "query" or "one", { Length: > 0 }, ..])
            {
                continue;
            }

            string bare = word.Trim();
            if (bare is "one" or "one:")
            {
                return "one:NAME";
            }

            if (IsType(bare))
            {
                return bare;
            }

            string type = TypeOf(bare);
            string name = bare[type.Length..];
            if ((_others.GetValueOrDefault(type) ?? NearestName.Of(type, _types)) is { } meant)
            {
                return meant is "user" or "query" or "one" || HandlerOptions.IsOption(meant)
                    ? meant + name
                    : meant;
            }

            // The equals sign may belong to a command without events.
            return events.AsSpan().ContainsAny(" /'\"$") ? "*=" + specification : "user:" + bare;
        }

        return "*=" + specification;
    }

    /// <summary>Whether a specification has an event and no command.</summary>
    public static bool IsEventAlone(string specification)
    {
        string first = specification.Split(',')[0].Trim();
        return IsType(TypeOf(first)) && !specification.Trim().AsSpan().ContainsAny(" =");
    }

    private static bool IsType(string word) => Array.IndexOf(_types, word) >= 0;

    private static string TypeOf(string word) => word.Split(':')[0];

    // "USER=root deploy.sh" sets a variable of the shell.
    private static bool SetsVariable(string word) => word.Length > 0 && Array.TrueForAll(
        word.ToCharArray(),
        static letter => char.IsAsciiLetterUpper(letter) || char.IsAsciiDigit(letter) || letter == '_');
}
