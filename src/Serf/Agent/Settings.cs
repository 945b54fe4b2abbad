using System;
using System.Collections.Generic;
using Serf.Agent.Signing;
using Serf.Primitives;
using Serf.Swim;

namespace Serf.Agent;

/// <summary>
/// Every setting of the agent, in the order in which the original reports faults and <c>-check</c> prints the
/// values. A new setting is one entry here, and the code that uses it.
/// </summary>
internal static class Settings
{
    private const string Node = "Node";
    private const string Addresses = "Addresses";
    private const string Security = "Encryption and separation";
    private const string Joining = "Joining";
    private const string Leaving = "Leaving";
    private const string Failures = "Failed members";
    private const string Events = "Events and queries";
    private const string Gossip = "Gossip";
    private const string Commands = "Commands";
    private const string Output = "Log and metrics";

    /// <summary>Stands before the settings, because each of them adds itself to it.</summary>
    public static List<Setting> All { get; } = [];

    public static readonly TextSetting NodeName = new("node_name", Node)
    {
        Flag = "node=NAME",
        ComputedDefault = "the host name",
        Help = "Unique name of this node.",
        WrongNames = ["name", "hostname"],
    };

    public static readonly TextSetting Role = new("role", Node)
    {
        Flag = "role=NAME",
        Help = "Deprecated: use -tag role=NAME. It replaces a tag `role`.",
        IsReloaded = true,
    };

    public static readonly BoolSetting DisableCoordinates = new("disable_coordinates", Gossip)
    {
        Help = "Neither offer nor learn network coordinates. `serf rtt` then knows nothing of this node.",
    };

    public static readonly BoolSetting DisableEagerGossip = new("disable_eager_gossip", Gossip)
    {
        Help = "Send news every 200 ms only, as HashiCorp Serf does. By default it goes at once to members "
            + "that run Serf.Native.",
    };

    public static readonly NumberSetting GossipRate = new("gossip_rate", Gossip)
    {
        Default = SwimOptions.Lan.GossipRateMax,
        Help = "Bytes of gossip that this node sends in a second, at most.",
        IsPositive = true,
    };

    public static readonly NumberSetting GossipPeerRate = new("gossip_peer_rate", Gossip)
    {
        Default = SwimOptions.Lan.GossipPeerRateMax,
        Help = "Bytes of gossip that this node sends to one member in a second, at most.",
        IsPositive = true,
    };

    public static readonly MapSetting Tags = new("tags", Node)
    {
        Flag = "tag=KEY=VALUE",
        Help = "Tag of this node, such as role=web. All tags together take at most 512 bytes.",
        IsReloaded = true,
    };

    public static readonly TextSetting TagsFile = new("tags_file", Node)
    {
        Flag = "tags-file=PATH",
        Help = "File that keeps tags set by \"serf tags\". A JSON object of texts, read at start if it "
            + "exists and rewritten at each change. It excludes `tags` and `role`.",
    };

    public static readonly TextSetting Bind = new("bind", Addresses)
    {
        Default = "0.0.0.0",
        Flag = "bind=ADDRESS",
        Help = "Address for gossip. `IP`, `IP:PORT` or `[IPV6]:PORT`, for TCP and UDP. The port is 7946 "
            + "unless given.",
        WrongNames = ["bind_addr", "port", "addr", "address"],
    };

    public static readonly TextSetting Advertise = new("advertise", Addresses)
    {
        Flag = "advertise=ADDRESS",
        ComputedDefault = "the bind address",
        Help = "Address for other nodes. For a node behind address translation. The port is 7946 unless "
            + "given.",
        WrongNames = ["advertise_addr"],
    };

    public static readonly TextSetting EncryptKey = new("encrypt_key", Security)
    {
        Flag = "encrypt=KEY",
        Help = "Key for gossip, made by \"serf keygen\". 16, 24 or 32 bytes in base64, the same on every "
            + "node. The process list shows the flag: prefer a file, or the environment variable "
            + "`SERF_ENCRYPT_KEY`, which event handlers do not get.",
        IsSecret = true,
        WrongNames = ["key"],
    };

    public static readonly TextSetting EncryptKeyFile = new("encrypt_key_file", Security)
    {
        Flag = "encrypt-file=PATH",
        Help = "File that holds this key and nothing else.",
        WrongNames = ["key_file", "keyfile"],
    };

    public static readonly TextSetting KeyringFile = new("keyring_file", Security)
    {
        Flag = "keyring-file=PATH",
        Help = "File with several keys, rewritten by \"serf keys\". A JSON array: the first key encrypts, "
            + "and all of them decrypt. The file must exist. It excludes `encrypt_key`.",
    };

    public static readonly BoolSetting EncryptVerifyIncoming = new("encrypt_verify_incoming", Security)
    {
        Default = true,
        Flag = "encrypt-verify-incoming=true|false",
        Help = "Refuse unencrypted gossip. It needs a key. A running cluster gets a key in three rounds of "
            + "restarts: with the key and with this setting and `encrypt_verify_outgoing` false, then with "
            + "this setting alone false, then with neither. Finish each round on all nodes before the next.",
    };

    public static readonly BoolSetting EncryptVerifyOutgoing = new("encrypt_verify_outgoing", Security)
    {
        Default = true,
        Flag = "encrypt-verify-outgoing=true|false",
        Help = "Encrypt gossip. It needs a key. See `encrypt_verify_incoming`.",
    };

    public static readonly TextSetting Label = new("label", Security)
    {
        Flag = "label=TEXT",
        Help = "Name of the cluster, put in front of all gossip. Messages with another label, or with none, "
            + "are refused. It takes up to 255 bytes and keeps clusters on one network apart. The agent of "
            + "HashiCorp Serf has no labels.",
    };

    public static readonly BoolSetting SkipInboundLabelCheck = new("skip_inbound_label_check", Security)
    {
        Flag = "skip-inbound-label-check",
        Help = "Also accept gossip without the label. If no label is set, any label is accepted. A running "
            + "cluster gets a label in three rounds of restarts: with this setting alone, with the label as "
            + "well, and with the label alone.",
    };

    public static readonly TextSetting LogLevel = new("log_level", Output)
    {
        Default = "INFO",
        Flag = "log-level=trace|debug|info|warn|err",
        Help = "Lowest level that is shown.",
        IsReloaded = true,
    };

    public static readonly TextSetting LogFormat = new("log_format", Output)
    {
        Default = "text",
        Flag = "log-format=text|json",
        Help = "Form of the output. With json each line is an object.",
    };

    public static readonly TextSetting RpcAddress = new("rpc_addr", Commands)
    {
        Default = "127.0.0.1:7373",
        Flag = "rpc-addr=ADDRESS",
        Help = "Address for commands. HOST:PORT, or unix:///PATH for a socket file "
            + "that only its owner can use. Without a token everybody who can connect controls the agent.",
        WrongNames = ["rpc"],
    };

    public static readonly TextSetting RpcAuth = new("rpc_auth", Commands)
    {
        Help = "Token that the other commands must send. It may also come from the environment variable "
            + "`SERF_AGENT_RPC_AUTH`.",
        IsSecret = true,
        WrongNames = ["rpc_token", "auth", "token"],
    };

    public static readonly TextSetting RpcAuthFile = new("rpc_auth_file", Commands)
    {
        Flag = "rpc-auth-file=PATH",
        Help = "File that holds the RPC token and nothing else.",
    };

    public static readonly TextSetting HttpAddress = new("http_addr", Commands)
    {
        Flag = "http-addr=ADDRESS",
        Help = "Address for HTTP, such as 127.0.0.1:7374. HOST:PORT, or unix:///PATH for a socket file. "
            + "Gives the live page, members, events, metrics and health. Clients send the RPC token, if "
            + "there is one. See [http.md](http.md).",
        WrongNames = ["http"],
    };

    public static readonly TextSetting HttpMode = new("http_mode", Commands)
    {
        Default = "0600",
        Flag = "http-mode=MODE",
        Help = "Mode of the socket file for HTTP.",
    };

    public static readonly BoolSetting HttpControl = new("http_control", Commands)
    {
        Help = "Let clients of HTTP also join, leave, change tags, pass over events of handlers, and list "
            + "and change the gossip keys.",
    };

    public static readonly ListSetting HttpHosts = new("http_hosts", Commands)
    {
        Flag = "http-host=NAME",
        Help = "Further host name for HTTP. Requests to IP addresses, `localhost` and the node's name are "
            + "always served. A name that is not listed is refused, because pages of other sites could use "
            + "it to get at the port.",
    };

    public static readonly NumberSetting Protocol = new("protocol", Node)
    {
        Default = 5,
        Flag = "protocol=2|3|4|5",
        Help = "Version of the Serf protocol to speak. With version 2 only the tag `role` reaches other "
            + "nodes.",
        IsPositive = true,
    };

    public static readonly BoolSetting ReplayOnJoin = new("replay_on_join", Events)
    {
        Flag = "replay",
        Help = "Ask for past user events when joining.",
        IsReloaded = true,
    };

    public static readonly NumberSetting QueryResponseSizeMax = new("query_response_size_limit", Events)
    {
        Default = 1024,
        Help = "Largest answer to a query in bytes, encoded.",
    };

    public static readonly NumberSetting QuerySizeMax = new("query_size_limit", Events)
    {
        Default = 1024,
        Help = "Largest query in bytes, encoded.",
    };

    public static readonly NumberSetting UserEventSizeMax = new("user_event_size_limit", Events)
    {
        Default = 512,
        Help = "Largest user event in bytes, name and payload together. At most 9216.",
    };

    public static readonly ListSetting StartJoin = new("start_join", Joining)
    {
        Flag = "join=ADDRESS",
        Help = "Node to join at start. The agent ends if no address answers. One text may hold several "
            + "addresses, separated by commas.",
    };

    public static readonly ListSetting EventHandlers = new("event_handlers", Events)
    {
        Flag = "event-handler=SPEC",
        Help = "Command for events. `serf agent -help` explains the syntax. A command that holds "
            + "\"=\" needs an event in front, or `*=` for every event.",
        IsReloaded = true,
        WrongNames = ["handler", "handlers", "events", "event_script", "event_scripts"],
    };

    public static readonly SignersSetting Signers = new("signers", Events)
    {
        Help = "Who may run the handlers of each event or query name. Each name has a list of "
            + "`PERSON:PUBLIC_KEY`, and may end with `*`. See [Signed events](signing.md).",
        IsReloaded = true,
        WrongNames = ["signer", "signing_keys", "allowed_signers"],
    };

    public static readonly DurationSetting HandlerTimeout = new("handler_timeout", Events)
    {
        Flag = "handler-timeout=TIME",
        ComputedDefault = "no limit",
        Help = "Limit of one run of a handler. At the limit the handler and all processes that it has "
            + "started are ended.",
        IsReloaded = true,
    };

    public static readonly NumberSetting HandlerConcurrency = new("handler_concurrency", Events)
    {
        Default = Limits.HandlerCountMax,
        Flag = "handler-concurrency=N",
        Help = "Handlers that run at the same time. At most 64. One handler never runs twice at the same "
            + "time.",
        IsReloaded = true,
    };

    public static readonly ListSetting EventWorkers = new("event_workers", Events)
    {
        Flag = "event-worker=SPEC",
        Help = "An event handler that stays. It reads each event as a line of JSON, and answers each with "
            + "the line `ok` or `error REASON`. It handles thousands of events a second.",
        IsReloaded = true,
    };

    public static readonly TextSetting EventStore = new("event_store", Events)
    {
        Flag = "event-store=DIR",
        Help = "Folder that keeps user events. After any stop each handler "
            + "goes on where it was, and the node gets what it missed from the others. Each agent needs a "
            + "folder of its own. Without the setting, the variable `SERF_EVENT_STORE` counts; the service "
            + "of the packages sets it.",
    };

    public static readonly SizeSetting EventStoreSize = new("event_store_size", Events)
    {
        Default = 64 * 1024 * 1024,
        Help = "Size of the event store on disk. Beyond it the oldest events are dropped, handled or not.",
    };

    public static readonly DurationSetting EventStoreAge = new("event_store_age", Events)
    {
        Default = TimeSpan.FromDays(7),
        Help = "Events that the node has had for longer are dropped from the event store.",
    };

    public static readonly NumberSetting HandlerRetries = new("handler_retries", Events)
    {
        Help = "How often a handler that failed for a user event is run again for it. Needs `event_store`. "
            + "The pauses between the runs grow from a second to a minute.",
        IsPositive = true,
        IsReloaded = true,
    };

    public static readonly BoolSetting HandlerRetryOrder = new("handler_retry_order", Events)
    {
        Default = true,
        Help = "Later events wait while an earlier one is tried again.",
        IsReloaded = true,
    };

    public static readonly DurationSetting HandlerAgeMax = new("handler_max_age", Events)
    {
        ComputedDefault = "no limit",
        Help = "No handler runs for a user event that is older. `serf event -expires` sets a limit for one "
            + "event. Both need clocks that agree.",
        IsReloaded = true,
    };

    public static readonly TextSetting Profile = new("profile", Failures)
    {
        Default = "lan",
        Flag = "profile=lan|wan|local",
        Help = "Timing of gossip and failure detection. For a local network, a wide area, or nodes on one "
            + "machine.",
    };

    public static readonly NumberSetting SuspicionMultiplier = new("suspicion_mult", Failures)
    {
        ComputedDefault = "4",
        Help = "How patient the node is with silent hosts. A cluster of 10 reports one after 5.4 s with 4, "
            + "after 4.3 s with 3, and after 3.3 s with 2. Less patience means more false alarms: if 40 % of "
            + "all packets are lost, 0, 2 and 4 an hour. With 2, each pause of 4 s is one, too. The "
            + "default is that of the profile.",
        IsPositive = true,
    };

    public static readonly TextSetting SnapshotPath = new("snapshot_path", Joining)
    {
        Flag = "snapshot=PATH",
        Help = "File that remembers the members. A restarted node finds its cluster with it, and gets the "
            + "events that it has missed. The agent must be able to write to the folder.",
    };

    public static readonly BoolSetting LeaveOnTerminate = new("leave_on_terminate", Leaving)
    {
        Help = "Leave the cluster on SIGTERM. By default the other members see the node fail.",
        IsReloaded = true,
        WrongNames = ["leave"],
    };

    public static readonly DurationSetting LeaveTimeout = new("leave_timeout", Leaving)
    {
        Flag = "leave-timeout=TIME",
        ComputedDefault = "13s",
        Help = "Limit of a leave after a signal. Then the agent ends with status 1. The default is longer "
            + "than a leave can take, and depends on `broadcast_timeout` and `profile`.",
        IsReloaded = true,
    };

    public static readonly BoolSetting SkipLeaveOnInterrupt = new("skip_leave_on_interrupt", Leaving)
    {
        Help = "Do not leave the cluster on SIGINT (Ctrl-C).",
        IsReloaded = true,
        WrongNames = ["leave_on_interrupt"],
    };

    public static readonly TextSetting Discover = new("discover", Joining)
    {
        Flag = "discover=CLUSTER",
        Help = "Find nodes of this cluster by multicast DNS. The name keeps clusters on one network apart. "
            + "Other nodes find this one, too.",
    };

    public static readonly TextSetting MdnsInterface = new("mdns.interface", Joining)
    {
        Flag = "mdns-iface=NAME",
        ComputedDefault = "that of -iface",
        Help = "Interface for multicast DNS. The system chooses one if neither is given.",
    };

    public static readonly BoolSetting MdnsDisableIPv4 = new("mdns.disable_ipv4", Joining)
    {
        Flag = "mdns-disable-ipv4",
        Help = "Do not search over IPv4. Questions that arrive over IPv4 are still answered.",
    };

    public static readonly BoolSetting MdnsDisableIPv6 = new("mdns.disable_ipv6", Joining)
    {
        Flag = "mdns-disable-ipv6",
        Help = "Do not search over IPv6.",
    };

    public static readonly TextSetting Interface = new("interface", Addresses)
    {
        Flag = "iface=NAME",
        Help = "Network interface to bind to.",
    };

    public static readonly DurationSetting ReconnectInterval = new("reconnect_interval", Failures)
    {
        Default = TimeSpan.FromSeconds(30),
        Help = "Pause between attempts to reach failed members.",
    };

    public static readonly DurationSetting ReconnectTimeout = new("reconnect_timeout", Failures)
    {
        Default = TimeSpan.FromHours(24),
        Help = "Time after which a failed member is forgotten.",
    };

    public static readonly DurationSetting TombstoneTimeout = new("tombstone_timeout", Failures)
    {
        Default = TimeSpan.FromHours(24),
        Help = "Time after which a member that left is forgotten.",
    };

    public static readonly BoolSetting RejoinAfterLeave = new("rejoin_after_leave", Joining)
    {
        Flag = "rejoin",
        Help = "Rejoin from the snapshot even after a leave.",
        WrongNames = ["rejoin_on_leave"],
    };

    public static readonly BoolSetting DisableNameResolution = new("disable_name_resolution", Node)
    {
        Help = "Do not resolve conflicts between two nodes with one name. By default the members vote, and "
            + "the agent in the minority ends.",
    };

    public static readonly BoolSetting EnableSyslog = new("enable_syslog", Output)
    {
        Flag = "syslog",
        Help = "Copy the log to syslog.",
    };

    public static readonly TextSetting SyslogFacility = new("syslog_facility", Output)
    {
        Default = "LOCAL0",
        Help = "Facility of the lines in syslog.",
    };

    public static readonly ListSetting RetryJoin = new("retry_join", Joining)
    {
        Flag = "retry-join=ADDRESS",
        Help = "Node to join, retried until one answers.",
        IsReloaded = true,
    };

    public static readonly NumberSetting RetryCountMax = new("retry_max_attempts", Joining)
    {
        ComputedDefault = "no limit",
        Flag = "retry-max=NUMBER",
        Help = "Retries before the agent ends.",
        IsReloaded = true,
    };

    public static readonly DurationSetting RetryInterval = new("retry_interval", Joining)
    {
        Default = TimeSpan.FromSeconds(30),
        Flag = "retry-interval=TIME",
        Help = "Pause between retries. At least 1s.",
        IsReloaded = true,
    };

    public static readonly BoolSetting EnableCompression = new("enable_compression", Gossip)
    {
        Default = true,
        Flag = "disable-compression",
        IsFlagNegative = true,
        Help = "Compress gossip.",
    };

    public static readonly TextSetting StatsiteAddress = new("statsite_addr", Output)
    {
        Help = "Address of a statsite server for metrics, as HOST:PORT.",
    };

    public static readonly TextSetting StatsdAddress = new("statsd_addr", Output)
    {
        Help = "Address of a statsd server for metrics, as HOST:PORT.",
    };

    public static readonly DurationSetting BroadcastTimeout = new("broadcast_timeout", Leaving)
    {
        Default = TimeSpan.FromSeconds(5),
        Flag = "broadcast-timeout=TIME",
        Help = "Limit for the announcement of a leave. At least 1s. It also limits a force-leave and changes "
            + "of tags.",
    };

    public static readonly BoolSetting ValidateNodeNames = new("validate_node_names", Node)
    {
        Help = "Refuse node names with characters other than letters, digits, \"-\" and \".\". Names may "
            + "then have 128 characters. Members with other names are refused as well.",
    };

    public static readonly BoolSetting UseNewTimeFormat = new("MsgpackUseNewTimeFormat", Output)
    {
        Help = "Without effect, as in HashiCorp Serf.",
        IsReloaded = true,
    };

    /// <summary>The headings of the help, in its order.</summary>
    public static IReadOnlyList<string> Topics { get; } =
        [Node, Addresses, Security, Joining, Leaving, Failures, Events, Gossip, Commands, Output];

    /// <summary>The keys in an object of a configuration file.</summary>
    /// <param name="parent">Key of the object; empty for the file itself.</param>
    public static List<string> KeysIn(string parent)
    {
        List<string> keys = [];
        foreach (Setting setting in All)
        {
            bool isMember = setting.Parent == parent;
            string key = isMember ? setting.Name : setting.Parent;
            if ((isMember || parent.Length == 0) && !keys.Contains(key))
            {
                keys.Add(key);
            }
        }

        return keys;
    }

    /// <returns>The setting with this key, flag or common wrong name, or null.</returns>
    public static Setting? Find(string name)
    {
        string plain = name.Replace('-', '_');
        return All.Find(setting => plain.Length > 0 && Array.Exists(
            [setting.Key, setting.FlagName.Replace('-', '_'), .. setting.WrongNames],
            known => known.Equals(plain, StringComparison.OrdinalIgnoreCase)));
    }
}
