using System;
using System.Collections.Generic;
using System.Globalization;
using System.Runtime.InteropServices;
using System.Threading;
using Serf.Agent.Configuration;
using Serf.Agent.Handlers;
using Serf.Agent.Lifecycle;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Rpc;
using Serf.Host;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives.Text;
using Serf.Wire.Messages;
using Section = System.Collections.Generic.KeyValuePair<string, Serf.Wire.Messages.Tags>;

namespace Serf.Agent.Api;

/// <summary>The statistics that <c>serf info</c> shows. On the node thread.</summary>
internal sealed class AgentStats(
    AgentOptions options, SerfNode node, NodeEffects effects, HandlerRunner handlers, LiveSettings settings,
    bool hasStore)
{
    private ulong _droppedRecordCount;

    /// <summary>All keys that the section <c>loss</c> can have. It shows only those with a loss.</summary>
    public static string[] LossKinds { get; } =
    [
        "broadcasts", "handler_events", "jobs", "late_events", "missed_events", "packets",
        "refused_events", "refused_requests", "rpc_records",
    ];

    // HashiCorp Serf has no such section, so a default store shows it only when there is something to say.
    private bool ShowsStore => hasStore
        && (!node.HasDefaultStore || node.HasFetchedEvents || options.Config.Has(Settings.EventStoreAge));

    /// <summary>Counts a record that a slow client did not get.</summary>
    public void CountDroppedRecord() => _droppedRecordCount++;

    /// <param name="rejectedEventCount">The events that were rejected because of overload.</param>
    public IReadOnlyList<Section> Sections(ulong rejectedEventCount) =>
    [
        new("agent", AgentOptions.ToTags(options.Label.IsEmpty
            ? [new("name", node.Name.ToString())]
            : [new("label", options.Label.ToString()), new("name", node.Name.ToString())])),
        .. UnlessEmpty(RpcNames.ClockErrors, node.Health.WrongClocks(MonotonicClock.Now)),
        .. UnlessEmpty(RpcNames.DiskErrors, node.Health.DiskErrors()),
        new("event_handlers", HandlerStats()),
        .. ShowsStore ? [new("event_store", StoreStats())] : (Section[])[],
        .. LossStats(rejectedEventCount),
        .. node.SignedNamesOfMembers(MonotonicClock.Now) is { Count: > 0 } signed
            ? [new(RpcNames.MemberSigners, AgentOptions.ToTags([new("names", string.Join(' ', signed))]))]
            : (Section[])[],
        .. node.Once.Stats() is { Count: > 0 } once
            ? [new("once", AgentOptions.ToTags(once))]
            : (Section[])[],
        .. ReloadStats(),
        .. settings.Protection.Commands.Count > 0
            ? [new("run_signers", settings.Protection.CommandSection)]
            : (Section[])[],
        new("runtime", RuntimeStats()),
        new("serf", AgentOptions.ToTags(node.Stats(MonotonicClock.Now))),
        .. SignerStats(),
        new("tags", node.LocalMember.Tags),
    ];

    private static Section[] UnlessEmpty(string name, List<KeyValuePair<string, string>> entries) =>
        entries.Count == 0 ? [] : [new(name, AgentOptions.ToTags(entries))];

    private static Tags RuntimeStats()
    {
        string processors = Environment.ProcessorCount.ToString(CultureInfo.InvariantCulture);
        return AgentOptions.ToTags(
        [
            new("arch", RuntimeInformation.ProcessArchitecture == Architecture.X64 ? "amd64" : "arm64"),
            new("cpu_count", processors),
            new("goroutines", ThreadCount().ToString(CultureInfo.InvariantCulture)),
            new("max_procs", processors),
            new("os", "linux"),
            new("version", "dotnet" + Environment.Version),
        ]);
    }

    // The threads of this process. Without /proc, those of the thread pool.
    private static int ThreadCount() =>
        Libc.TryStat("/proc/self/task", out FileStat stat)
            ? (int)stat.LinkCount - 2
            : ThreadPool.ThreadCount;

    private Tags StoreStats() => AgentOptions.ToTags(
        [new(RpcNames.StoreAge, GoDuration.ToText(options.Get(Settings.EventStoreAge))), .. node.StoreStats()]);

    private Tags HandlerStats()
    {
        // The map has one command for each filter, as in the original.
        List<KeyValuePair<string, string>> entries = [];
        foreach (HandlerRule handler in settings.HandlerRules)
        {
            entries.Add(new(handler.Filter.Type + ":" + handler.Filter.Name, handler.Command));
        }

        return AgentOptions.ToTags(entries);
    }

    // The original does not have this section. It appears only after a loss, so the usual output stays the
    // same.
    private Section[] LossStats(ulong rejectedEventCount)
    {
        List<KeyValuePair<string, string>> losses = [.. node.Losses()];
        foreach ((string kind, ulong count) in (ReadOnlySpan<(string, ulong)>)
        [
            ("handler_events", (ulong)handlers.DroppedCount), ("packets", effects.DroppedPacketCount),
            ("refused_requests", rejectedEventCount), ("rpc_records", _droppedRecordCount),
        ])
        {
            if (count > 0)
            {
                losses.Add(new(kind, count.ToString(CultureInfo.InvariantCulture)));
            }
        }

        return losses.Count == 0 ? [] : [new("loss", AgentOptions.ToTags(losses))];
    }

    // The original has neither of these sections, so they appear only if they have content.
    private Section[] ReloadStats() => settings.LastReload is { } last ? [new("reload", last)] : [];

    private Section[] SignerStats() =>
        settings.Protection.Names.Count > 0 ? [new("signers", settings.Protection.Section)] : [];
}
