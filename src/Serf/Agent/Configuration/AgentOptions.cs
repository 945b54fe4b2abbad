using System;
using System.Collections.Generic;
using System.Linq;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Agent.Discovery;
using Serf.Agent.Handlers;
using Serf.Agent.Handlers.Urls;
using Serf.Agent.Signing;
using Serf.Agent.State;
using Serf.Agent.Store;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Members;
using Serf.Cluster.Signing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Jobs.Agent;
using Serf.Linux.Interop;
using Serf.Net.Addresses;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Swim;
using Serf.Wire.Crypto;
using Serf.Wire.Messages;

namespace Serf.Agent.Configuration;

/// <summary>
/// The configuration in effect. Variables override defaults, files override variables, and flags override files
/// (docs/protocol/agent.md#configuration-files).
/// </summary>
internal sealed record AgentOptions
{
    /// <summary>
    /// The environment variable with the directory of the event store. It applies only if no setting names
    /// the directory, and turns the store off if it is empty. The packaged service sets it.
    /// </summary>
    public const string EventStoreVariable = "SERF_EVENT_STORE";

    private const string UnknownInterface = "route ip+net: no such network interface";

    // Minimum retry interval and broadcast timeout.
    private static readonly TimeSpan _oneSecond = TimeSpan.FromSeconds(1);

    // Caps the broadcast timeout in the default leave timeout, which is a multiple of it and must not
    // overflow. Longer than any uptime.
    private static readonly TimeSpan _broadcastTimeoutMax = TimeSpan.FromDays(3650);

    // Gossip rounds that a leave may take in addition to its two announcements.
    private const int LeaveSpareRounds = 10;

    /// <summary>All settings; without the tags of a tags file.</summary>
    public required AgentConfig Config { get; init; }

    /// <summary>All tags, with the deprecated role.</summary>
    public required Tags Tags { get; init; }

    /// <summary>Null unless <see cref="Tags"/> includes the changes from this file.</summary>
    public ChangedTagsFile? ChangedTags { get; init; }

    public required IReadOnlyList<HandlerRule> EventHandlers { get; init; }

    public required MdnsSettings Mdns { get; init; }

    /// <summary>In the order of their output.</summary>
    public required IReadOnlyList<AgentWarning> Warnings { get; init; }

    /// <summary>Null unless the agent still has to get its keys with a join token.</summary>
    public TokenAdmission? Admission { get; private init; }

    /// <summary>Null, or where the configuration has a gossip key that is not read, and why.</summary>
    public string? SkippedKey { get; private init; }

    /// <summary>There is a <c>one:</c> handler.</summary>
    public bool TakesJobs =>
        EventHandlers.Any(static rule => rule.Filter.IsForJobs);

    /// <summary>Why the agent does not run without an event store; null if it does.</summary>
    public string? NeedOfStore => TakesJobs ? "one: handlers need an event store"
        : Config.Has(Settings.RunSigners) ? "run_signers needs an event store"
        : null;

    /// <summary>With a key, the node would still send or accept plaintext.</summary>
    public bool AllowsPlaintext =>
        !Get(Settings.EncryptVerifyIncoming) || !Get(Settings.EncryptVerifyOutgoing);

    public NodeLifetime Lifetime => Config.Lifetime;

    public bool LeavesOnTerminate => Get(Settings.LeaveOnTerminate) || Lifetime != NodeLifetime.Unspecified;

    public bool RejoinsAfterLeave => Get(Settings.RejoinAfterLeave) || Lifetime == NodeLifetime.Lasting;

    public Signers Signers => field ??= new(Get(Settings.Signers))
    {
        OfCommands = Get(Settings.RunSigners).Select(Signer.Of).ToList(),
    };

    /// <summary>The keys in <see cref="Signers"/>, with the files that list them.</summary>
    public List<SignerListing> SignerListings { get; init; } = [];

    public RemovedSigners RemovedSigners { get; init; } = new();

    public HandlerRetryPolicy HandlerRetries => new(
        Get(Settings.HandlerRetries), Get(Settings.HandlerRetryOrder), Get(Settings.HandlerAgeMax));

    /// <summary>Cluster name in all gossip; empty for none. The length is not checked yet.</summary>
    public ByteString Label => ByteString.FromText(Get(Settings.Label));

    /// <summary>The timings of gossip and failure detection.</summary>
    /// <exception cref="SerfException">The profile does not exist.</exception>
    public SwimOptions Profile => ProfileOf(Config)
        ?? throw Settings.Profile.Reject("Unknown profile: " + Get(Settings.Profile));

    /// <summary>One address per string.</summary>
    public IReadOnlyList<string> StartJoin => JoinList.Split(Get(Settings.StartJoin));

    /// <summary>One address per string.</summary>
    public IReadOnlyList<string> RetryJoin => JoinList.Split(Get(Settings.RetryJoin));

    public T Get<T>(Setting<T> setting)
        where T : notnull => Config.Get(setting);

    /// <summary>Reads the files and merges all sources. A reload calls it again.</summary>
    /// <exception cref="SerfException">The first start-up check that fails.</exception>
    public static AgentOptions Load(AgentArguments arguments, AgentMachine machine)
    {
        try
        {
            return Read(arguments, machine);
        }
        catch (SerfException exception)
        {
            throw MisplacedTokens.Hide(exception);
        }
    }

    private static AgentOptions Read(AgentArguments arguments, AgentMachine machine)
    {
        AgentConfig given = new();
        ConfigWarnings warnings = new(arguments.IsCheck);
        List<SignerListing> listings = [];
        foreach (string path in arguments.ConfigPaths)
        {
            foreach (AgentConfig file in ConfigFile.Load(path, warnings))
            {
                listings.AddRange(SignerListing.In(file));
                given.Merge(file);
            }
        }

        given.Merge(arguments.Settings);
        AgentConfig config = ConfigVariables.Load(machine, given, warnings);
        listings.AddRange(SignerListing.In(config));
        config.Merge(given);
        TokenRefusal.Refuse(config);
        if (RootReview.IsRoot(arguments.ConfigPaths))
        {
            RootReview.ThrowIfAllOpen(config);
        }

        if (!config.Has(Settings.NodeName))
        {
            StartStep step = new("Error determining hostname: ");
            config.Add(Settings.NodeName, MemberFile.NameFor(step.Run(machine.HostName), config, warnings));
        }

        List<HandlerRule> handlers = [];
        foreach (string specification in config.Get(Settings.EventHandlers))
        {
            handlers.AddRange(ParseHandler(specification, config));
        }

        foreach (string specification in config.Get(Settings.EventWorkers))
        {
            handlers.AddRange(ParseHandler(specification, config, isWorker: true));
        }

        try
        {
            return Complete(config, handlers, machine, warnings.Warnings) with
            {
                SkippedKey = warnings.SkippedKey,
                SignerListings = [.. listings, .. SignerListing.InheritedIn(config, listings)],
                RemovedSigners = RemovedSigners.Load(config.Get(Settings.KeyringFile)),
            };
        }
        catch (SerfException exception)
        {
            throw SettingErrors.Explain(exception, config);
        }
    }

    public RetryJoinOptions ToRetryJoinOptions() =>
        new(RetryJoin, Get(Settings.ReplayOnJoin), Get(Settings.RetryInterval), Get(Settings.RetryCountMax))
        {
            // A node with a lifetime has a configuration that HashiCorp Serf cannot run, so its log may differ.
            IsBrief = Lifetime != NodeLifetime.Unspecified,

            // With a limit of attempts, quicker ones would make the agent exit sooner.
            StartsQuickly = !Config.Has(Settings.RetryInterval) && Get(Settings.RetryCountMax) <= 0,
        };

    /// <summary>The settings of the cluster layer.</summary>
    public SerfOptions ToSerfOptions() => new()
    {
        Tags = Tags,
        Lifetime = Lifetime,
        RejoinsAfterLeave = RejoinsAfterLeave,
        ProtocolVersion = Get(Settings.Protocol),
        BroadcastTimeout = Get(Settings.BroadcastTimeout),
        ReconnectInterval = Get(Settings.ReconnectInterval),
        ReconnectTimeout = Get(Settings.ReconnectTimeout),
        MissesServers = !Config.Has(Settings.ReconnectTimeout),

        // With a short timeout, the usual interval would be a large part of the wait.
        ReapInterval = TimeSpan.FromTicks(Math.Clamp(
            Get(Settings.ReconnectTimeout).Ticks / 10, _oneSecond.Ticks, new SerfOptions().ReapInterval.Ticks)),
        TombstoneTimeout = Get(Settings.TombstoneTimeout),
        QueryResponseSizeMax = Get(Settings.QueryResponseSizeMax),
        QuerySizeMax = Get(Settings.QuerySizeMax),
        UserEventSizeMax = Config.Has(Settings.UserEventSizeMax) ? Get(Settings.UserEventSizeMax) : null,
        NameConflictResolution = !Get(Settings.DisableNameResolution),
        ValidateNodeNames = Get(Settings.ValidateNodeNames),
        DisableCoordinates = Get(Settings.DisableCoordinates),
        ReplaysOnJoin = Config.Get(Settings.ReplayOnJoin),
        ExpectsPeers = Config.Has(Settings.StartJoin) || Config.Has(Settings.RetryJoin),
        JoinHash = HashOf([.. StartJoin, .. RetryJoin]),
        TakesWorkAlong = Get(Settings.TakeAlong),
        JoinAddressCount =
            new HashSet<string>([.. Get(Settings.StartJoin), .. Get(Settings.RetryJoin)]).Count,
        HasSeeds = Config.Has(Settings.StartJoin) || Config.Has(Settings.RetryJoin),
    };

    /// <summary>The settings of the gossip layer.</summary>
    /// <param name="bindPort">The port that is actually bound.</param>
    /// <param name="keyring">Null for no encryption.</param>
    public SwimOptions ToSwimOptions(
        in NodeAddress advertise, ushort bindPort, Keyring? keyring, IEntropy entropy)
    {
        SwimOptions profile = Profile;
        return profile with
        {
            Name = ByteString.FromText(Get(Settings.NodeName)),
            AdvertiseAddress = advertise,
            BindPort = bindPort,
            Versions = profile.Versions with { DelegateCur = (byte)Get(Settings.Protocol) },
            Compression = Get(Settings.EnableCompression),
            EagerGossip = !Get(Settings.DisableEagerGossip),
            SuspicionMultiplier = Config.Has(Settings.SuspicionMultiplier)
                ? Get(Settings.SuspicionMultiplier) : profile.SuspicionMultiplier,
            FastDetection = profile.FastDetection && !Get(Settings.DisableFastDetection),
            GossipRateMax = Get(Settings.GossipRate),
            GossipPeerRateMax = Get(Settings.GossipPeerRate),
            Label = Label,
            LabelTransition = Get(Settings.SkipInboundLabelCheck),
            Encryption = keyring is null ? null : new Encryption(keyring, entropy, profile.EncryptionVersion)
            {
                VerifyIncoming = Get(Settings.EncryptVerifyIncoming),
                VerifyOutgoing = Get(Settings.EncryptVerifyOutgoing),
            },
        };
    }

    private static ulong HashOf(List<string> addresses) => EventId.Of(
        0, ByteString.FromText(string.Join(' ', addresses.Distinct().Order(StringComparer.Ordinal))).Span, []).Hash;

    private static IReadOnlyList<HandlerRule> ParseHandler(
        string specification, AgentConfig config, bool isWorker = false)
    {
        try
        {
            IReadOnlyList<HandlerRule> rules = HandlerRule.Parse(specification, isWorker);
            if (rules[0].IsUrl)
            {
                _ = HandlerUrl.Parse(rules[0].Command);
            }

            return rules;
        }
        catch (SerfException exception)
        {
            throw SettingErrors.ExplainHandler(exception, specification, config);
        }
    }

    private static AgentOptions Complete(
        AgentConfig config, List<HandlerRule> handlers, AgentMachine machine, List<AgentWarning> notes)
    {
        string name = config.Get(Settings.Interface);
        if (name.Length != 0 && !machine.HasInterface(name))
        {
            throw Settings.Interface.Reject("Invalid network interface: " + UnknownInterface);
        }

        MdnsSettings mdns = CheckedMdns(config, machine);
        CheckLimits(config);
        List<AgentWarning> warnings = [.. notes, .. Repair(config)];
        AgentSecrets.Fill(config, machine, warnings);
        handlers = handlers.ConvertAll(rule => UrlSecret.Load(rule, warnings));
        FindStore(config, machine, warnings);
        CheckStoreWord(config);

        // Secret files and variables with names of their own have added more.
        TokenRefusal.Refuse(config);
        AgentSecrets.CheckPaths(config);
        TokenAdmission? admission = TokenAdmission.Apply(config, machine, warnings);
        if (HandlerOverlap.Find(handlers, !config.IsStoreOff) is { } overlap)
        {
            warnings.Add(new(overlap));
        }

        warnings.AddRange(SettingReview.OfQueues(config, handlers));
        warnings.AddRange(SharedQueues.WarningsOf(config));
        AgentOptions options = new()
        {
            Config = config,
            Tags = ToTags(config.Get(Settings.Tags)),
            EventHandlers = handlers,
            Mdns = mdns,
            Warnings = warnings,
            Admission = admission,
        };
        options.CheckJobs();
        if (config.Has(Settings.RunSigners) && config.IsStoreOff)
        {
            // Without a store, nothing would record the commands that have run.
            throw new SerfException("Invalid run_signers: serf run needs an event store"
                + config.PlaceOf(Settings.RunSigners))
            {
                Hint = StoreHintFor(config),
            };
        }

        return options;
    }

    private static void FindStore(AgentConfig config, AgentMachine machine, List<AgentWarning> warnings)
    {
        if (config.Has(Settings.EventStore))
        {
            return;
        }

        if (machine.Variable(EventStoreVariable) is not null)
        {
            string path = ConfigVariables.TextOf(EventStoreVariable, Settings.EventStore, machine, warnings);
            config.Add(Settings.EventStore, path.Length > 0 ? path : AgentConfig.StoreOff);
        }
        else if (!config.ReplaysAtEachStart && machine.DefaultStores() is { Length: > 0 } parent)
        {
            string first = $"{parent}/{DefaultStore.NameOf(config.Get(Settings.NodeName))}";
            config.DefaultStore = StoreOwner.Of(config).FindStore(first);
        }
    }

    private static string StoreHintFor(AgentConfig config) => config.ReplaysAtEachStart
        ? "Set event_store to a directory. With -replay and no snapshot, an agent has no default store"
        : $"Set event_store to a directory, or remove \"off\" or the empty {EventStoreVariable}";

    // Whoever writes one of these wants no store, and would get one in the working directory.
    private static void CheckStoreWord(AgentConfig config)
    {
        string word = config.ConfiguredStore.Trim();
        if (word.ToUpperInvariant() is "OFF" or "FALSE" or "NO" or "NONE")
        {
            throw new SerfException(
                $"Invalid event_store {GoText.Quote(config.ConfiguredStore)}{config.PlaceOf(Settings.EventStore)}")
            {
                Hint = $"Write off for no store, or ./{word} for a directory",
            };
        }
    }

    private void CheckJobs()
    {
        const string Start = "Invalid event script: a one: handler ";
        if (Config.IsStoreOff && EventHandlers.Any(static rule => rule.Options.Retries > 0) && !TakesJobs)
        {
            throw new SerfException("Invalid event script: a handler with retries needs an event store")
            {
                Hint = StoreHintFor(Config),
            };
        }

        if (!TakesJobs)
        {
            return;
        }

        if (Config.IsStoreOff)
        {
            // Without a store, a rolling restart would lose the queued jobs.
            throw new SerfException(Start + "needs an event store")
            {
                Hint = StoreHintFor(Config),
            };
        }

        foreach (HandlerRule rule in EventHandlers)
        {
            CheckBackoff(rule);
        }

        // See ClusterMember.SharesWork.
        if (Get(Settings.DisableEagerGossip))
        {
            throw Settings.DisableEagerGossip.Reject(Start + "does not work with disable_eager_gossip");
        }

        byte[] meta = TagsCodec.Encode(LifetimeTag.AddTo(Tags, Lifetime), Get(Settings.Protocol));
        if (!TagsCodec.HasMap(meta) || ProgramRelease.Current.AddTo(meta) == meta)
        {
            throw new SerfException(
                Start + "needs protocol version 3 or later and at most 507 bytes of tags");
        }
    }

    private void CheckBackoff(HandlerRule rule)
    {
        if (rule.Options.Backoff is not { } backoff)
        {
            return;
        }

        // Equal rules make one handler, and the later one's options count.
        HandlerRule? withRetries = EventHandlers.LastOrDefault(
            other => other.Group == rule.Group && other.Filter == rule.Filter && other.Options.Retries is not null);
        if ((withRetries?.Options.Retries ?? HandlerRetries.Count) == 0)
        {
            throw new SerfException($"Invalid event script: '{rule.Filter}' has backoff but no retries. "
                + $"Write {rule.Filter},retries:20,backoff:{backoff}, or remove backoff");
        }
    }

    private static MdnsSettings CheckedMdns(AgentConfig config, AgentMachine machine)
    {
        MdnsSettings mdns = new(
            config.Get(Settings.Discover),
            config.Get(Settings.MdnsInterface),
            config.Get(Settings.MdnsDisableIPv4),
            config.Get(Settings.MdnsDisableIPv6));
        if (mdns.Interface.Length == 0)
        {
            return mdns with { Interface = config.Get(Settings.Interface) };
        }

        string? error = !mdns.IsOn ? "mDNS interface specified without enabling mDNS discovery"
            : !machine.HasInterface(mdns.Interface) ? "Invalid mDNS network interface: " + UnknownInterface
            : mdns is { DisableIPv4: true, DisableIPv6: true }
                ? "Invalid mDNS configuration: both IPv4 and IPv6 are disabled"
            : null;
        return error is null ? mdns : throw Settings.MdnsInterface.Reject(error);
    }

    // Only limits that the original does not have. It accepts negative values for all other limits.
    private static void CheckLimits(AgentConfig config)
    {
        foreach (Setting setting in (Setting[])
        [
            Settings.HandlerConcurrency, Settings.HandlerTimeout, Settings.LeaveTimeout, Settings.GracePeriod,
            Settings.MinMembers,
        ])
        {
            string value = setting.TextOf(config).Trim('"');
            if (value.StartsWith('-'))
            {
                throw setting.Reject(
                    $"Invalid {setting.Key.Replace('_', ' ')}: {value}. It must not be negative");
            }
        }
    }

    // Corrects settings that are wrong but have an obvious meaning, each with a warning, and fills in the
    // leave timeout, so that a check shows what is in effect.
    private static List<AgentWarning> Repair(AgentConfig config)
    {
        List<AgentWarning> warnings = [];
        if (config.Has(Settings.Role))
        {
            warnings.Add(new("'Role' has been replaced with 'Tags'", "Deprecation warning"));
            config.Add(Settings.Tags, new() { ["role"] = config.Get(Settings.Role) });
        }

        foreach ((DurationSetting setting, string name) in ((DurationSetting, string)[])
            [(Settings.RetryInterval, "RetryInterval"), (Settings.BroadcastTimeout, "BroadcastTimeout")])
        {
            if (config.Get(setting) < _oneSecond)
            {
                warnings.Add(new($"'{name}' is too low. Setting to 1s"));
                config.Add(setting, _oneSecond);
            }
        }

        if (config.Get(Settings.HandlerConcurrency) > Limits.HandlerCountMax)
        {
            warnings.Add(new("'HandlerConcurrency' is too high. Setting to 64"));
            config.Add(Settings.HandlerConcurrency, Limits.HandlerCountMax);
        }

        if (config.Has(Settings.RejoinAfterLeave) && !config.Has(Settings.SnapshotPath))
        {
            warnings.Add(new("'RejoinAfterLeave' enabled without snapshot file"));
        }

        if (!config.Has(Settings.LeaveTimeout))
        {
            config.Add(Settings.LeaveTimeout, LongestLeave(config));
        }

        return warnings;
    }

    private static SwimOptions? ProfileOf(AgentConfig config) => config.Get(Settings.Profile) switch
    {
        "lan" => SwimOptions.Lan,
        "wan" => SwimOptions.Wan,
        "local" => SwimOptions.Local,
        _ => null,
    };

    // Two announcements at their limits, the delay for late members, and some gossip rounds.
    private static TimeSpan LongestLeave(AgentConfig config)
    {
        TimeSpan broadcast = config.Get(Settings.BroadcastTimeout);
        broadcast = broadcast < _broadcastTimeoutMax ? broadcast : _broadcastTimeoutMax;
        return (broadcast * 2) + new SerfOptions().LeavePropagateDelay
            + ((ProfileOf(config) ?? SwimOptions.Lan).GossipInterval * LeaveSpareRounds);
    }

    /// <summary>Builds tags, or a section of statistics, which has the same form.</summary>
    public static Tags ToTags(IEnumerable<KeyValuePair<string, string>> tags) =>
        Tags.From(tags.Select(static tag =>
            KeyValuePair.Create(ByteString.FromText(tag.Key), ByteString.FromText(tag.Value))).ToList());
}

/// <summary>The command line of an agent.</summary>
/// <param name="Settings">Settings from flags.</param>
/// <param name="ConfigPaths">Configuration files and directories, in the order given.</param>
/// <param name="IsCheck">Whether to check the configuration only, and start nothing.</param>
internal sealed record AgentArguments(
    AgentConfig Settings, IReadOnlyList<string> ConfigPaths, bool IsCheck = false);

/// <summary>The machine, as far as the configuration depends on it.</summary>
/// <param name="HostName">Returns the host name, or throws <see cref="SerfException"/>.</param>
/// <param name="HasInterface">Whether a network interface of this name exists.</param>
internal sealed record AgentMachine(Func<string> HostName, Func<string, bool> HasInterface)
{
    /// <summary>The machine of this process.</summary>
    public static AgentMachine Local { get; } = new(LocalHostName, Libc.HasInterface)
    {
        MayUseGroup = Libc.MayUseGroup,
        DefaultAddress = static () => LocalAddresses.Choose().Interface.Address,
        Variable = Environment.GetEnvironmentVariable,
        DefaultStores = static () => DefaultStore.ParentOf(Environment.GetEnvironmentVariable),
        VariableNames = static () => HandlerEnvironment.EntriesOfThisProcess()
            .ConvertAll(static entry => Encoding.UTF8.GetString(entry).Split('=')[0]),
    };

    /// <inheritdoc cref="Libc.MayUseGroup"/>
    public Func<uint, bool> MayUseGroup { get; init; } = static _ => true;

    /// <summary>Returns the address that an agent advertises if none is configured, or none.</summary>
    public Func<NodeAddress> DefaultAddress { get; init; } = static () => default;

    /// <summary>Returns the value of an environment variable, or null.</summary>
    public Func<string, string?> Variable { get; init; } = static _ => null;

    /// <inheritdoc cref="DefaultStore.ParentOf" path="/summary|/returns"/>
    public Func<string> DefaultStores { get; init; } = static () => "";

    /// <summary>Returns the names of all environment variables.</summary>
    public Func<List<string>> VariableNames { get; init; } = static () => [];

    private static string LocalHostName()
    {
        string name = Libc.HostName(out int error);
        return error == 0 ? name : throw new SerfException(Marshal.GetPInvokeErrorMessage(error));
    }
}
