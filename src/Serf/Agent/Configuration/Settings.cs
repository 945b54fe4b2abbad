// Longer than 600 lines: it is one table, whose order would be undefined across several files.
using System;
using System.Collections.Generic;
using Serf.Swim;

namespace Serf.Agent.Configuration;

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

    /// <summary>Declared before the settings, because each of them adds itself to it.</summary>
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
        Help = "Deprecated: use -tag role=NAME. Overrides the `role` tag.",
        IsReloaded = true,
    };

    public static readonly BoolSetting DisableCoordinates = new("disable_coordinates", Gossip)
    {
        Help = "Turn off network coordinates. `serf rtt` then has no estimate for this node.",
    };

    public static readonly BoolSetting DisableEagerGossip = new("disable_eager_gossip", Gossip)
    {
        Help = "Gossip only every 200 ms, as HashiCorp Serf does. By default, updates are sent immediately "
            + "to members that run Serf.Native. A node with this setting takes no jobs and does not vote.",
    };

    public static readonly NumberSetting GossipRate = new("gossip_rate", Gossip)
    {
        Default = SwimOptions.Lan.GossipRateMax,
        Help = "Maximum gossip that this node sends, in bytes per second.",
        IsPositive = true,
    };

    public static readonly NumberSetting GossipPeerRate = new("gossip_peer_rate", Gossip)
    {
        Default = SwimOptions.Lan.GossipPeerRateMax,
        Help = "Maximum gossip that this node sends to any one member, in bytes per second.",
        IsPositive = true,
    };

    public static readonly BoolSetting UdpPolling = new("udp_polling", Gossip)
    {
        Help = "If a host runs hundreds of agents, set this to save a little CPU time. The agent then always polls "
            + "the gossip socket, instead of only while it is busy.",
    };

    public static readonly MapSetting Tags = new("tags", Node)
    {
        Flag = "tag=KEY=VALUE",
        Help = "Tag for this node, such as role=web. All tags together are limited to 512 bytes.",
        IsReloaded = true,
    };

    public static readonly TextSetting TagsFile = new("tags_file", Node)
    {
        Flag = "tags-file=PATH",
        Help = "File that persists tags set with \"serf tags\". It contains a JSON object of strings. The "
            + "agent reads it at startup, if it exists, and rewrites it on every change. Cannot be "
            + "combined with `tags` or `role`.",
    };

    public static readonly TextSetting Bind = new("bind", Addresses)
    {
        Default = "0.0.0.0",
        Flag = "bind=ADDRESS",
        Help = "Address to listen on for gossip. Use `IP`, `IP:PORT` or `[IPV6]:PORT`. The agent listens "
            + "on both TCP and UDP. The default port is 7946.",
        WrongNames = ["bind_addr", "bind_port", "port", "addr", "address"],
    };

    public static readonly TextSetting Advertise = new("advertise", Addresses)
    {
        Flag = "advertise=ADDRESS",
        ComputedDefault = "the bind address",
        Help = "Address for other nodes. Set it for example behind NAT. The default port "
            + "is 7946. If the bind address is 0.0.0.0, the default is an address of the host.",
        WrongNames = ["advertise_addr", "advertise_port"],
    };

    public static readonly TextSetting EncryptKey = new("encrypt_key", Security)
    {
        Flag = "encrypt=KEY",
        Help = "Gossip encryption key from \"serf keygen\". The key is 16, 24 or 32 bytes in base64, and "
            + "must be the same on every node. In a list with commas, the first key encrypts. "
            + "The flag is in the process list until the agent has read it, so prefer a file or "
            + "the `SERF_ENCRYPT_KEY` environment variable. Event handlers do not inherit that variable.",
        IsSecret = true,
        WrongNames = ["key"],
    };

    public static readonly TextSetting EncryptKeyFile = new("encrypt_key_file", Security)
    {
        Flag = "encrypt-file=PATH",
        Help = "File that contains only the encryption key.",
        WrongNames = ["key_file", "keyfile"],
    };

    public static readonly TextSetting KeyringFile = new("keyring_file", Security)
    {
        Flag = "keyring-file=PATH",
        Help = "File of encryption keys, updated by \"serf keys\". It contains a JSON array. The first key "
            + "encrypts, and any key can decrypt. The file must exist. Cannot be combined with "
            + "`encrypt_key`.",
    };

    public static readonly BoolSetting EncryptVerifyIncoming = new("encrypt_verify_incoming", Security)
    {
        Default = true,
        Flag = "encrypt-verify-incoming=true|false",
        Help = "Reject unencrypted gossip. Requires a key. Turn it off only to [encrypt a running "
            + "cluster](security.md#encrypt-a-running-cluster).",
    };

    public static readonly BoolSetting EncryptVerifyOutgoing = new("encrypt_verify_outgoing", Security)
    {
        Default = true,
        Flag = "encrypt-verify-outgoing=true|false",
        Help = "Encrypt outgoing gossip. Requires a key. See `encrypt_verify_incoming`.",
    };

    public static readonly TextSetting Label = new("label", Security)
    {
        Flag = "label=TEXT",
        Help = "Cluster name that prefixes all gossip. Use it to separate clusters that share a network: "
            + "the agent rejects messages with a different label or no label. An agent without a "
            + "label rejects messages that have one. At most 255 bytes. The HashiCorp Serf agent does not "
            + "support labels.",
    };

    public static readonly BoolSetting SkipInboundLabelCheck = new("skip_inbound_label_check", Security)
    {
        Flag = "skip-inbound-label-check",
        Help = "Allow a mix of nodes with and without a label. Two different labels are still "
            + "rejected. To add a label to a running cluster, do three rolling restarts: turn "
            + "this setting on, then set `label`, then turn this setting off.",
    };

    public static readonly TextSetting LogLevel = new("log_level", Output)
    {
        Default = "INFO",
        Flag = "log-level=trace|debug|info|warn|err",
        Help = "Minimum level to log.",
        IsReloaded = true,
    };

    public static readonly TextSetting LogFormat = new("log_format", Output)
    {
        Default = "text",
        Flag = "log-format=text|json",
        Help = "Log format. With json, each line is a JSON object.",
    };

    public static readonly TextSetting RpcAddress = new("rpc_addr", Commands)
    {
        Default = "127.0.0.1:7373",
        Flag = "rpc-addr=ADDRESS",
        Help = "Address of the RPC port. Commands such as `serf members` connect to it. Use HOST:PORT, or "
            + "unix:///PATH for a Unix socket. Unless you set a token, anyone who can connect controls the agent.",
        WrongNames = ["rpc", "rpc_port"],
    };

    public static readonly TextSetting RpcGroup = new("rpc_group", Commands)
    {
        Flag = "rpc-group=GROUP",
        Help = "Group that may use the RPC Unix socket. Give a number, or a name in /etc/group. The agent must be "
            + "a member, or root.",
        IsReloaded = true,
    };

    public static readonly TextSetting RpcMode = new("rpc_mode", Commands)
    {
        Flag = "rpc-mode=MODE",
        Help = "File mode of the RPC Unix socket. The default is 0600, or 0660 with `rpc_group`.",
        IsReloaded = true,
    };

    public static readonly TextSetting RpcAuth = new("rpc_auth", Commands)
    {
        Help = "Token that clients must send to use the RPC port. You can also set it with the "
            + "`SERF_AGENT_RPC_AUTH` environment variable.",
        IsSecret = true,
        WrongNames = ["rpc_token", "auth", "token"],
    };

    public static readonly TextSetting RpcAuthFile = new("rpc_auth_file", Commands)
    {
        Flag = "rpc-auth-file=PATH",
        Help = "File that contains only the RPC token.",
    };

    public static readonly TextSetting RpcReadAuth = new("rpc_read_auth", Commands)
    {
        Help = "Second token, for RPC and HTTP clients that may only read. It needs `rpc_auth`. You can also "
            + "set it with the `SERF_AGENT_RPC_READ_AUTH` environment variable. See "
            + "[Read-only token](security.md#read-only-token).",
        IsSecret = true,
        WrongNames = ["read_token", "read_only_token"],
    };

    public static readonly TextSetting RpcReadAuthFile = new("rpc_read_auth_file", Commands)
    {
        Flag = "rpc-read-auth-file=PATH",
        Help = "File that contains only the read-only token.",
    };

    public static readonly TextSetting HttpAddress = new("http_addr", Commands)
    {
        Flag = "http-addr=ADDRESS",
        Help = "Address of the HTTP port, such as 127.0.0.1:7374. Use HOST:PORT, or unix:///PATH for a "
            + "Unix socket. The port serves the dashboard, members, events, metrics and health checks. See "
            + "[who may use what](http.md#access).",
        WrongNames = ["http", "http_port"],
    };

    public static readonly TextSetting HttpMode = new("http_mode", Commands)
    {
        Default = "0600",
        Flag = "http-mode=MODE",
        Help = "File mode of the HTTP Unix socket.",
    };

    public static readonly BoolSetting HttpControl = new("http_control", Commands)
    {
        Help = "Also allow HTTP clients to join, leave, change tags, skip a handler's events, drain the "
            + "node, create and delete queues, cancel any job, and list and change the gossip keys.",
    };

    public static readonly ListSetting HttpHosts = new("http_hosts", Commands)
    {
        Flag = "http-host=NAME",
        Help = "Has no effect, because the HTTP port answers under any name. Release 2.0 needs it after a rollback.",
    };

    public static readonly NumberSetting Protocol = new("protocol", Node)
    {
        Default = 5,
        Flag = "protocol=2|3|4|5",
        Help = "Serf protocol version to use. With version 2, other nodes see only the `role` tag.",
        IsPositive = true,
    };

    public static readonly BoolSetting ReplayOnJoin = new("replay_on_join", Events)
    {
        Flag = "replay",
        Help = "Replay past user events when joining. Without a snapshot, each start replays them again, so the agent "
            + "then has no default event store.",
        IsReloaded = true,
    };

    public static readonly NumberSetting QueryResponseSizeMax = new("query_response_size_limit", Events)
    {
        Default = 1024,
        Help = "Maximum size of an encoded query response, in bytes.",
    };

    public static readonly NumberSetting QuerySizeMax = new("query_size_limit", Events)
    {
        Default = 1024,
        Help = "Maximum size of an encoded query, in bytes.",
    };

    public static readonly NumberSetting UserEventSizeMax = new("user_event_size_limit", Events)
    {
        ComputedDefault = "9216, or 512 while HashiCorp Serf is a member",
        Help = "Maximum bytes of an encoded user event, up to 9216. It does not apply to jobs. For commands and "
            + "deploys, the default is 512.",
    };

    public static readonly ListSetting StartJoin = new("start_join", Joining)
    {
        Flag = "join=ADDRESS",
        Help = "Node to join at startup. The agent exits if none of the addresses responds. One string can "
            + "list several addresses, separated by commas.",
    };

    public static readonly ListSetting EventHandlers = new("event_handlers", Events)
    {
        Flag = "event-handler=SPEC",
        Help = "Command to run for events. See `serf agent -help` for the syntax. If the command contains "
            + "\"=\", prefix it with an event type, or with `*=` for all events.",
        IsReloaded = true,
        WrongNames = ["handler", "handlers", "events", "event_script", "event_scripts"],
    };

    public static readonly SignersSetting Signers = new("signers", Events)
    {
        Help = "Who may trigger the handlers for an event or query. Maps each event or query name to a "
            + "list of `PERSON:PUBLIC_KEY` strings. A name can end with the wildcard `*`. In a list, `*` stands for "
            + "the signers of `*`, and `unsigned` lets any member send the name. "
            + "See [Signed events](security.md#signed-events).",
        IsReloaded = true,
        WrongNames = ["signer", "signing_keys", "allowed_signers"],
    };

    public static readonly ListSetting RunSigners = new("run_signers", Events)
    {
        Help = "Who may run any shell command on this node with `serf run`, as a list of `PERSON:PUBLIC_KEY` "
            + "strings. See [Commands](security.md#commands).",
        HasSigners = true,
        IsReloaded = true,
        WrongNames = ["run_signer", "run_keys", "command_signers", "exec_signers", "authorized_keys"],
    };

    public static readonly DurationSetting HandlerTimeout = new("handler_timeout", Events)
    {
        Flag = "handler-timeout=TIME",
        ComputedDefault = "no limit",
        Help = "Timeout for each handler run. When it expires, the agent terminates the handler and every "
            + "process that the handler started.",
        IsReloaded = true,
    };

    public static readonly NumberSetting HandlerConcurrency = new("handler_concurrency", Events)
    {
        Flag = "handler-concurrency=N",
        Help = "Run up to this many scripts at once, also those for different user events. The upper limit is 64. "
            + "Without it, scripts for user events run [one at a time](event-handlers.md#order-and-limits), and so do "
            + "those for member events. With 1, all scripts wait for each other, as in HashiCorp Serf.",
        IsReloaded = true,
    };

    public static readonly ListSetting EventWorkers = new("event_workers", Events)
    {
        Flag = "event-worker=SPEC",
        Help = "Long-running event handler. It reads one JSON event per line from stdin, and replies to "
            + "each with a line: `ok` or `error REASON`.",
        IsReloaded = true,
    };

    public static readonly TextSetting EventStore = new("event_store", Events)
    {
        Flag = "event-store=DIR",
        ComputedDefault = "~/.local/state/serf/stores/NODE",
        Help = "Directory in which to store user events, or `off`. After a restart or crash, each handler resumes "
            + "where it stopped, and the node fetches missed events from other members. Each agent needs "
            + "its own directory. The packaged service sets it with the `SERF_EVENT_STORE` environment variable. "
            + "See [The default store](event-handlers.md#the-default-store).",
    };

    public static readonly SizeSetting EventStoreSize = new("event_store_size", Events)
    {
        Default = 64 * 1024 * 1024,
        Help = "Maximum size of the event store on disk. When the store is full, it first shrinks older finished "
            + "jobs to their IDs. If that is not enough, it drops the oldest events, even if they have not been "
            + "handled. Waiting and failed jobs are stored apart, and may take another half of this size.",
    };

    public static readonly DurationSetting EventStoreAge = new("event_store_age", Events)
    {
        Default = TimeSpan.FromDays(7),
        Help = "How long the event store keeps an event after this node receives it, unless the store is full. At most "
            + "a day later, its payload and output are deleted, and nodes that return no longer get it. Unfinished "
            + "jobs, deploys, and events that wait for this node's handlers stay.",
    };

    public static readonly SizeSetting FileStoreSize = new("file_store_size", Events)
    {
        Default = 2L << 30,
        Help = "Maximum size of the files of events, which are kept in the event store for `event_store_age`. When "
            + "the files reach this size, the oldest are dropped. Those that a retry or a lagging handler may still "
            + "need go last.",
    };

    public static readonly NumberSetting HandlerRetries = new("handler_retries", Events)
    {
        Help = "How many times to retry a handler that fails on a user event or a job, unless the handler has "
            + "`retries:`. By default, it is not retried. The delay between retries grows "
            + "from one second to one minute.",
        IsPositive = true,
        IsReloaded = true,
    };

    public static readonly BoolSetting HandlerRetryOrder = new("handler_retry_order", Events)
    {
        Default = true,
        Help = "Keep events in order during retries: later events wait while an earlier event is retried.",
        IsReloaded = true,
    };

    public static readonly DurationSetting HandlerAgeMax = new("handler_max_age", Events)
    {
        ComputedDefault = "no limit",
        Help = "If a user event is older than this, skip it instead of running its handlers. If a job is older, it "
            + "is dropped, with a warning in the log. To set a limit for a single event, use `serf event -expires`. "
            + "Both limits require synchronized clocks.",
        IsReloaded = true,
    };

    public static readonly TextSetting Profile = new("profile", Failures)
    {
        Default = "lan",
        Flag = "profile=lan|wan|local",
        Help = "Timing of gossip and heartbeats. Use lan for a local network, wan for a wide area network, "
            + "and local for nodes on one machine.",
    };

    public static readonly NumberSetting SuspicionMultiplier = new("suspicion_mult", Failures)
    {
        ComputedDefault = "4",
        Help = "Scales how long to wait before marking an unresponsive member as failed. Lower values "
            + "detect failures sooner, but cause more false alarms when packets are lost or a node pauses. "
            + "The default depends on `profile`.",
        IsPositive = true,
    };

    public static readonly BoolSetting DisableFastDetection = new("disable_fast_detection", Failures)
    {
        Help = "Set this on all nodes if firewalls or container engines refuse the gossip port for a moment. By "
            + "default, when a member's host refuses UDP and TCP, the member is marked as failed sooner, because "
            + "its agent has usually exited. With this setting, it is treated like an unresponsive one, as in "
            + "HashiCorp Serf. The wan profile and a `suspicion_mult` above 4 have the same effect.",
    };

    public static readonly TextSetting SnapshotPath = new("snapshot_path", Joining)
    {
        Flag = "snapshot=PATH",
        Help = "File in which to save the member list. After a restart, the node uses it to rejoin the "
            + "cluster and catch up on missed events. The agent needs write access to the file's "
            + "directory.",
    };

    public static readonly BoolSetting LeaveOnTerminate = new("leave_on_terminate", Leaving)
    {
        Help = "Leave the cluster on SIGTERM. By default the agent exits without leaving, and other "
            + "members mark it as failed.",
        IsReloaded = true,
        WrongNames = ["leave"],
    };

    public static readonly BoolSetting ReturnsAfterStop = new("returns_after_stop", Leaving)
    {
        Help = "This node is a lasting server: when a signal stops it, other members expect it back, and count it as "
            + "down. Only `serf leave` retires it. Implies `leave_on_terminate` and `rejoin_after_leave`. See "
            + "[Stop, retire or remove](operations.md#stop-retire-or-remove).",
    };

    public static readonly BoolSetting Ephemeral = new("ephemeral", Leaving)
    {
        Flag = "ephemeral",
        Help = "Set this on a short-lived machine, as in autoscaling and CI. Once it stops or fails, nobody waits "
            + "for it. Implies `leave_on_terminate`, and overrides `returns_after_stop`.",
    };

    public static readonly DurationSetting LeaveTimeout = new("leave_timeout", Leaving)
    {
        Flag = "leave-timeout=TIME",
        ComputedDefault = "13s",
        Help = "Timeout for leaving after a signal. When it expires, the agent exits with exit code 1. The "
            + "default depends on `broadcast_timeout` and `profile`, and is always long enough for a "
            + "leave to finish. If set, it also extends the wait for running jobs.",
        IsReloaded = true,
    };

    public static readonly DurationSetting GracePeriod = new("grace_period", Leaving)
    {
        Help = "Time between the stop signal and SIGKILL, such as `terminationGracePeriodSeconds` in Kubernetes. If "
            + "set, the agent also leaves on SIGTERM, lets handlers, jobs and commands use most of this time, and "
            + "exits before it is over. See [Stop an agent](operations.md#stop-an-agent).",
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
        Help = "Find and join nodes with multicast DNS (mDNS). The agent also announces itself. The "
            + "cluster name separates clusters that share a network.",
    };

    public static readonly TextSetting MdnsInterface = new("mdns.interface", Joining)
    {
        Flag = "mdns-iface=NAME",
        ComputedDefault = "same as -iface",
        Help = "Interface for mDNS. If neither this setting nor `interface` is set, the system chooses "
            + "one.",
    };

    public static readonly BoolSetting MdnsDisableIPv4 = new("mdns.disable_ipv4", Joining)
    {
        Flag = "mdns-disable-ipv4",
        Help = "Do not send mDNS queries over IPv4. The agent still answers queries that arrive over IPv4.",
    };

    public static readonly BoolSetting MdnsDisableIPv6 = new("mdns.disable_ipv6", Joining)
    {
        Flag = "mdns-disable-ipv6",
        Help = "Do not send mDNS queries over IPv6.",
    };

    public static readonly TextSetting Interface = new("interface", Addresses)
    {
        Flag = "iface=NAME",
        Help = "Network interface to bind to.",
    };

    public static readonly DurationSetting ReconnectInterval = new("reconnect_interval", Failures)
    {
        Default = TimeSpan.FromSeconds(30),
        Help = "Time between attempts to reconnect to failed members.",
    };

    public static readonly DurationSetting ReconnectTimeout = new("reconnect_timeout", Failures)
    {
        Default = TimeSpan.FromHours(24),
        Help = "How long a failed or stopped member stays in the member list, and counts as down for "
            + "`serf event -wait`. Unless you set it, a member with `returns_after_stop` stays until you remove it. "
            + "For nodes that are replaced under new names, see `ephemeral`.",
    };

    public static readonly DurationSetting TombstoneTimeout = new("tombstone_timeout", Failures)
    {
        Default = TimeSpan.FromHours(24),
        Help = "How long a member that has left stays in the member list.",
    };

    public static readonly BoolSetting RejoinAfterLeave = new("rejoin_after_leave", Joining)
    {
        Flag = "rejoin",
        Help = "Rejoin from the snapshot even after a leave.",
        WrongNames = ["rejoin_on_leave"],
    };

    public static readonly BoolSetting TakeAlong = new("take_along", Joining)
    {
        Flag = "take-along",
        Help = "Take the jobs, deploys and kept events in the event store along into another cluster. Without this, "
            + "such a join fails.",
    };

    public static readonly BoolSetting DisableNameResolution = new("disable_name_resolution", Node)
    {
        Help = "Do not resolve conflicts between two nodes with the same name. By default the members "
            + "vote, and the agent that loses exits.",
    };

    public static readonly BoolSetting EnableSyslog = new("enable_syslog", Output)
    {
        Flag = "syslog",
        Help = "Also log to syslog.",
    };

    public static readonly TextSetting SyslogFacility = new("syslog_facility", Output)
    {
        Default = "LOCAL0",
        Help = "Syslog facility to log to.",
    };

    public static readonly ListSetting RetryJoin = new("retry_join", Joining)
    {
        Flag = "retry-join=ADDRESS",
        Help = "Node to join, with retries. The agent keeps trying until one of the addresses responds.",
        IsReloaded = true,
    };

    public static readonly TextSetting JoinToken = new("join_token", Joining)
    {
        Help = "Token from `serf invite`, for the first start of a [container](containers.md). You can also "
            + "set `SERF_JOIN_TOKEN`.",
        IsSecret = true,
    };

    public static readonly TextSetting JoinTokenFile = new("join_token_file", Joining)
    {
        Help = "File that contains only the join token. You can also set `SERF_JOIN_TOKEN_FILE`.",
    };

    public static readonly BoolSetting JoinNoSigners = new("join_no_signers", Joining)
    {
        ComputedDefault = "true after a join with `join_token`",
        Help = "Commands and deploys leave this node out, unless it has `run_signers` of its own. Set it to false "
            + "before the first start with `join_token`, and the node takes over the inviter's `run_signers`.",
    };

    public static readonly NumberSetting RetryCountMax = new("retry_max_attempts", Joining)
    {
        ComputedDefault = "no limit",
        Flag = "retry-max=NUMBER",
        Help = "Maximum number of join retries. After the last one fails, the agent exits.",
        IsReloaded = true,
    };

    public static readonly DurationSetting RetryInterval = new("retry_interval", Joining)
    {
        Default = TimeSpan.FromSeconds(30),
        Flag = "retry-interval=TIME",
        Help = "Time between join retries. At least 1s. Unless this or `retry_max_attempts` is set, the first retry "
            + "comes after 1s, and the pause doubles up to the default.",
        IsReloaded = true,
    };

    public static readonly NumberSetting MinMembers = new("min_members", Joining)
    {
        Default = 1,
        Help = "The node is not [ready](monitoring.md#health-checks) until it has seen this many live members at "
            + "once, itself included. It then stays ready. Applies only with `start_join`, `retry_join` or `discover`.",
        IsReloaded = true,
    };

    public static readonly BoolSetting EnableCompression = new("enable_compression", Gossip)
    {
        Default = true,
        Flag = "disable-compression",
        IsFlagNegative = true,
        Help = "Compress gossip. The flag turns that off.",
    };

    public static readonly TextSetting StatsiteAddress = new("statsite_addr", Output)
    {
        Help = "HOST:PORT of a statsite server to send metrics to.",
    };

    public static readonly TextSetting StatsdAddress = new("statsd_addr", Output)
    {
        Help = "HOST:PORT of a statsd server to send metrics to.",
    };

    public static readonly DurationSetting BroadcastTimeout = new("broadcast_timeout", Leaving)
    {
        Default = TimeSpan.FromSeconds(5),
        Flag = "broadcast-timeout=TIME",
        Help = "Timeout for broadcasting a leave. It also applies to force-leave and to tag changes. At "
            + "least 1s.",
    };

    public static readonly BoolSetting ValidateNodeNames = new("validate_node_names", Node)
    {
        Help = "Allow only letters, digits, \"-\" and \".\" in node names, and at most 128 characters. The "
            + "agent also rejects other members whose names break this rule.",
    };

    public static readonly BoolSetting UseNewTimeFormat = new("MsgpackUseNewTimeFormat", Output)
    {
        Help = "Has no effect, as in HashiCorp Serf.",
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
