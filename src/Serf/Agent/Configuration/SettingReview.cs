using System;
using System.Buffers;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Logging;
using Serf.Agent.Signing;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Configuration;

/// <summary>
/// Finds settings that an agent accepts although they are probably mistakes. A check warns of all. A start does
/// what the original does, so it warns only of variables and queues, which the original does not have.
/// </summary>
internal sealed class SettingReview(AgentConfig config, bool isForVariables = false)
{
    private static readonly SearchValues<char> _spacesAndQuotes = SearchValues.Create(" \t\r\n\"'");

    // Shell metacharacters. A path that contains one is not looked up.
    private static readonly SearchValues<char> _shellSigns = SearchValues.Create("$`\"'\\;|&<>(){}*?[]~=!#");

    /// <summary>Printed by a check in place of a secret.</summary>
    public const string Masked = "***";

    private const string CommandPort = "7373";

    private readonly List<AgentWarning> _warnings = [];

    /// <param name="config">The settings in effect.</param>
    /// <param name="hasKey">Whether gossip is encrypted.</param>
    public static List<AgentWarning> Of(AgentConfig config, bool hasKey)
    {
        SettingReview review = new(config);
        review.ReviewNode();
        review.ReviewTags();
        review.ReviewSecrets(hasKey);
        review.ReviewJoins();
        review.ReviewLimits();
        review.ReviewPorts();
        review.ReviewFiles();
        review.ReviewHandlers();
        review.ReviewSigners();
        return review.Finish();
    }

    /// <summary>
    /// The warnings about the values of variables. They leave out settings that merely have no effect, such as the
    /// defaults of a container image.
    /// </summary>
    public static List<AgentWarning> OfVariables(AgentConfig config)
    {
        SettingReview review = new(config, isForVariables: true);
        review.ReviewNode();
        review.ReviewTags();
        review.ReviewAddresses(Settings.StartJoin);
        review.ReviewAddresses(Settings.RetryJoin);
        review.ReviewPorts();
        review.ReviewHandlers();
        return review.Finish();
    }

    /// <summary>The warnings about handlers that run fewer jobs or queries at once than their options say.</summary>
    public static List<AgentWarning> OfQueues(AgentConfig config, List<HandlerRule> handlers)
    {
        SettingReview review = new(config);
        int limit = config.HandlerConcurrency ?? Limits.HandlerCountMax;
        foreach (HandlerRule rule in handlers)
        {
            // Persistent handlers do not count toward the limit.
            if (!rule.IsWorker && rule.Options.Concurrency > limit)
            {
                (string subject, string runs) = rule.Filter.IsForJobs
                    ? ($"queue {GoText.Quote(rule.Filter.Name.ToString())}", "jobs")
                    : ($"handler for {GoText.Quote(rule.Filter.ToString())}", "queries");
                review.Warn(
                    Settings.HandlerConcurrency,
                    $"The {subject} has "
                    + $"concurrency:{rule.Options.Concurrency}, but 'handler_concurrency' limits all scripts together "
                    + $"to {limit}, so other scripts also wait for its {runs}: raise that setting");
            }
        }

        return review.Finish();
    }

    private List<AgentWarning> Finish()
    {
        int more = _warnings.Count - Limits.ConfigErrorCountMax;
        if (more > 0)
        {
            _warnings.RemoveRange(Limits.ConfigErrorCountMax, more);
            _warnings.Add(new($"and {more} more"));
        }

        return _warnings;
    }

    private void ReviewNode()
    {
        string name = config.Get(Settings.NodeName);
        if (name.Trim() != name || HasControl(name))
        {
            Warn(
                Settings.NodeName,
                $"the node name {GoText.Quote(name)} has surrounding whitespace or control characters");
        }

        foreach (TextSetting setting in (TextSetting[])
            [Settings.NodeName, Settings.Bind, Settings.Advertise])
        {
            WarnOfTemplate(setting, config.Get(setting));
        }

        SortedDictionary<string, string> tags = config.Get(Settings.Tags);
        int otherCount = tags.Count - (tags.ContainsKey("role") ? 1 : 0);
        if (config.Get(Settings.Protocol) == 2 && otherCount > 0)
        {
            Warn(Settings.Protocol, "with protocol 2, other nodes see only the 'role' tag");
        }

        if (!config.Get(Settings.EnableSyslog) && config.Has(Settings.SyslogFacility))
        {
            try
            {
                _ = SyslogFacility.Parse(config.Get(Settings.SyslogFacility));
            }
            catch (SerfException exception)
            {
                Warn(Settings.SyslogFacility, exception.Message);
            }
        }
    }

    private void ReviewTags()
    {
        Dictionary<string, string> variables = new(StringComparer.Ordinal);
        foreach ((string name, string value) in config.Get(Settings.Tags))
        {
            string shown = GoText.Quote(name);
            string? error = name.Length == 0 ? "its name is empty"
                : name.AsSpan().ContainsAny("=,") ? "its name contains \"=\" or \",\""
                : name.Trim() != name ? "its name begins or ends with whitespace"
                : HasControl(name) ? "its name contains control characters"
                : HasControl(value) ? $"its value {GoText.Quote(value)} contains control characters"
                : null;
            if (error is not null)
            {
                Warn(Settings.Tags, $"member lists cannot show the tag {shown}: {error}", name);
            }

            WarnOfTemplate(Settings.Tags, value, name);
            string variable = VariableOf(name);
            if (!variables.TryAdd(variable, name))
            {
                string other = GoText.Quote(variables[variable]);
                Warn(
                    Settings.Tags,
                    $"the tags {other} and {shown} share one handler variable, SERF_TAG_{variable}",
                    name);
            }
        }

        if (config.Has(Settings.Role) && config.HasPlace(Settings.Tags, "role"))
        {
            Warn(Settings.Role, "the 'role' setting overrides the 'role' tag");
        }
    }

    private void ReviewToken(TextSetting setting, string kind)
    {
        string token = config.Get(setting);
        if (token == Masked)
        {
            Warn(setting, $"the {kind} is \"***\", the placeholder that -check prints");
        }
        else if (token.Length > 0 && string.IsNullOrWhiteSpace(token))
        {
            Warn(setting, $"the {kind} is only whitespace");
        }
    }

    private void ReviewSecrets(bool hasKey)
    {
        ReviewToken(Settings.RpcAuth, "RPC token");
        ReviewToken(Settings.RpcReadAuth, "read-only token");
        foreach (BoolSetting setting in (BoolSetting[])
            [Settings.EncryptVerifyIncoming, Settings.EncryptVerifyOutgoing])
        {
            if (!hasKey && !config.Get(setting))
            {
                Warn(setting, $"'{setting.Key}' has no effect without an encryption key");
            }
        }
    }

    private void ReviewJoins()
    {
        ReviewAddresses(Settings.StartJoin);
        ReviewAddresses(Settings.RetryJoin);
        if (config.Has(Settings.RetryCountMax) && !config.Has(Settings.RetryJoin))
        {
            Warn(Settings.RetryCountMax, "'retry_max_attempts' has no effect without 'retry_join'");
        }

        if (config.Get(Settings.MinMembers) > 1 && !config.FindsPeers)
        {
            Warn(Settings.MinMembers, "'min_members' has no effect without 'start_join', 'retry_join' or 'discover'");
        }

        foreach (BoolSetting setting in (BoolSetting[])[Settings.MdnsDisableIPv4, Settings.MdnsDisableIPv6])
        {
            if (config.Get(setting) && !config.Has(Settings.Discover))
            {
                Warn(setting, $"'{setting.Key}' has no effect without 'discover'");
            }
        }
    }

    private void ReviewAddresses(ListSetting setting)
    {
        string bind = config.Get(Settings.Bind);
        bool isUsual = !bind.EndsWith(":" + CommandPort, StringComparison.Ordinal);
        foreach (string text in config.Get(setting))
        {
            foreach (string address in JoinList.Split([text]))
            {
                string shown = GoText.Quote(address);
                if (ErrorIn(address) is { } error)
                {
                    Warn(setting, $"cannot join {shown}: {error}", text);
                }
                else if (isUsual && address.EndsWith(":" + CommandPort, StringComparison.Ordinal))
                {
                    Warn(
                        setting,
                        $"{shown} uses the RPC port; join the gossip port instead (default 7946)",
                        text);
                }
            }
        }
    }

    private void ReviewLimits()
    {
        TimeSpan timeout = config.Get(Settings.ReconnectTimeout);
        if (timeout > TimeSpan.Zero && timeout < config.Get(Settings.ReconnectInterval))
        {
            Warn(
                Settings.ReconnectTimeout,
                "'reconnect_timeout' is shorter than 'reconnect_interval': failed members are "
                + "removed before the first reconnect attempt");
        }

        if (config.Get(Settings.RetryCountMax) < 0 && !config.HasPlace(Settings.RetryCountMax))
        {
            Warn(Settings.RetryCountMax, "-retry-max is negative, which means no limit");
        }

        foreach (NumberSetting setting in (NumberSetting[])
            [Settings.QuerySizeMax, Settings.QueryResponseSizeMax])
        {
            if (config.Get(setting) > Limits.PacketSizeMax)
            {
                Warn(
                    setting,
                    $"'{setting.Key}' is too large: a packet must be smaller than 65536 bytes");
            }
        }
    }

    private void ReviewPorts()
    {
        string address = config.Get(Settings.RpcAddress);
        if (HostPort.Split(address, out string rpcHost, out string rpcPort) is not null)
        {
            return;
        }

        if (address == config.Get(Settings.HttpAddress))
        {
            Warn(Settings.HttpAddress, $"'rpc_addr' and 'http_addr' both use {address}");
        }

        string bind = config.Get(Settings.Bind);
        bool hasPort = HostPort.Split(bind, out string host, out string port) is null;
        host = hasPort ? host : bind;
        port = hasPort ? port : "7946";
        bool isShared = host == rpcHost || AddressHint.IsEveryHost(host) || AddressHint.IsEveryHost(rpcHost);
        if (isShared && port == rpcPort && port != "0")
        {
            Warn(Settings.RpcAddress, $"'rpc_addr' and 'bind' both use port {port}");
        }
    }

    // One file for two purposes, or a file that the agent may not change.
    private void ReviewFiles()
    {
        Dictionary<string, string> users = new(StringComparer.Ordinal);
        foreach (TextSetting setting in (TextSetting[])
            [
                Settings.SnapshotPath, Settings.TagsFile, Settings.KeyringFile, Settings.EncryptKeyFile,
                Settings.RpcAuthFile, Settings.RpcReadAuthFile,
            ])
        {
            string path = config.Get(setting);
            if (path.Length == 0)
            {
                continue;
            }

            string target = Path.GetFullPath(Libc.TargetOf(path));
            if (!users.TryAdd(target, setting.Key))
            {
                Warn(setting, $"'{path}' is used for both '{users[target]}' and '{setting.Key}'");
            }

            bool isRewritten = setting == Settings.TagsFile || setting == Settings.KeyringFile;
            if (isRewritten && !IsChangeable(target))
            {
                Warn(setting, $"'{path}' is not writable, so changes at run time will fail");
            }
        }
    }

    // The agent replaces the file with a new one, or else overwrites it.
    private static bool IsChangeable(string path) =>
        Libc.CheckAccess(Path.GetDirectoryName(path) ?? "/", Libc.AccessDirectory) == 0
        || Libc.CheckAccess(path, Libc.AccessWrite) == 0;

    private void ReviewHandlers()
    {
        HashSet<string> seen = new(StringComparer.Ordinal);
        foreach (string specification in config.Get(Settings.EventHandlers))
        {
            int split = specification.IndexOf('=');
            string command = specification[(split + 1)..].Trim();
            string events = specification[..Math.Max(split, 0)];
            string? error = command.Length == 0 ? "has no command"
                : HandlerHint.IsEventAlone(specification)
                    ? "has no command: add one after the event and \"=\""
                : !seen.Add(specification) && RunsOnce(specification)
                    ? "is listed twice, but runs only once for each event"
                : Array.Exists(events.Split(','), HasLooseName)
                    ? "matches a name that begins or ends with whitespace"
                : ErrorInCommand(command);
            if (error is not null)
            {
                string shown = GoText.Quote(specification);
                Warn(Settings.EventHandlers, $"The event handler {shown} {error}", specification);
            }
        }
    }

    // With an event store, a command runs once for each user event, however many of its filters match.
    // HandlerOverlap reports the other repetitions.
    private bool RunsOnce(string specification) =>
        !config.IsStoreOff && HandlerRule.Parse(specification)
            .All(static rule => rule.Filter.Type == "user" || rule.Filter.IsForJobs);

    private void ReviewSigners()
    {
        if (!config.Get(Settings.Signers).Values.All(Signers.IsOpen) && config.IsStoreOff
            && SignatureFile.PathOf(config).Length == 0)
        {
            Warn(
                Settings.Signers,
                "signers is set without event_store or snapshot_path: "
                + "after a restart, only timestamps prevent a replay");
        }
    }

    // "user: deploy=x" waits for an event named " deploy".
    private static bool HasLooseName(string filter)
    {
        string name = filter[(filter.IndexOf(':') + 1)..];
        return name.Trim() != name;
    }

    // Checks only an absolute path at the start: all else depends on the shell and on the directory.
    private static string? ErrorInCommand(string command)
    {
        int end = command.AsSpan().IndexOfAny(" \t\r\n");
        string program = end < 0 ? command : command[..end];
        if (program[0] != '/' || program.AsSpan().ContainsAny(_shellSigns))
        {
            return null;
        }

        int error = Libc.CheckAccess(program, Libc.AccessRun);
        return error != 0 ? $"cannot run: {program}: {Errno.Text(error)}"
            : ConfigFile.IsDirectory(program) ? $"cannot run: {program}: is a directory"
            : null;
    }

    // An address is an IP or a host name, perhaps with a port, perhaps with a node name and a slash in front.
    private static string? ErrorIn(string address)
    {
        int slash = address.IndexOf('/', StringComparison.Ordinal);
        bool isNetwork = slash > 0 && byte.TryParse(address.AsSpan(slash + 1), out _)
            && NodeAddress.TryParseIp(address.AsSpan(0, slash), 0, out _);
        string place = address[(slash + 1)..];
        bool isWhole = JoinAddress.Split(address, 1, out string host, out ushort number) is null;
        bool isIp = NodeAddress.TryParseIp(host, 0, out _);
        return address.Trim().Length == 0 ? "it is empty"
            : address.Contains("://", StringComparison.Ordinal)
                ? "expected a host name or IP address, not a URL"
            : isNetwork ? "it is a network, not a node"
            : address.AsSpan().ContainsAny(_spacesAndQuotes) ? "it contains whitespace or quotes"
            : !isWhole ? HostPort.Split(place, out _, out string port) is null
                ? HostPort.ParsePort(port, out _)
                : null
            : number == 0 ? "port 0 is not valid"
            : isIp && AddressHint.IsEveryHost(host) ? "it is a wildcard address"
            : !isIp && !host.Contains('%', StringComparison.Ordinal) && !JoinAddress.IsName(host)
                ? "it is neither an IP address nor a host name"
            : null;
    }

    private static string VariableOf(string tag) => new(Array.ConvertAll(
        tag.ToCharArray(),
        static letter => char.IsAsciiLetterOrDigit(letter) ? char.ToUpperInvariant(letter) : '_'));

    private static bool HasControl(string text) =>
        text.AsSpan().ContainsAnyInRange('\0', '\u001f') || text.AsSpan().Contains('\u007f');

    private void WarnOfTemplate(Setting setting, string value, string item = "")
    {
        if (value.Contains("${", StringComparison.Ordinal) || value.Contains("$(", StringComparison.Ordinal)
            || value.Contains("{{", StringComparison.Ordinal))
        {
            Warn(setting, $"{GoText.Quote(value)} is used literally: variables are not expanded", item);
        }
    }

    private void Warn(Setting setting, string text, string item = "")
    {
        if (!isForVariables || config.IsFromVariable(setting, item))
        {
            _warnings.Add(new($"{text}{config.PlaceOf(setting, item)}"));
        }
    }
}
