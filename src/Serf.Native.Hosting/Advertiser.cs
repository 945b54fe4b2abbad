using System;
using System.Collections.Generic;
using System.Linq;
using System.Threading;
using System.Threading.Tasks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Serf.Native.Client;
using Serf.Native.Embedded;
using Serf.Native.Front;

namespace Serf.Native;

/// <summary>
/// Keeps the application's services in the member's tags while it runs. An agent forgets them when it restarts, and
/// other applications on the same agent may add their ports to the same tags.
/// </summary>
internal sealed class Advertiser(
    ISerfCluster cluster,
    IEnumerable<Advertisement> advertisements,
    IHostApplicationLifetime lifetime,
    IOptions<SerfHostingOptions> options,
    ILogger<Advertiser> logger) : IHostedLifecycleService
{
    // For a call, and until the next attempt. An agent may coalesce the report of its own new tags for 3 seconds.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(5);

    private readonly ILookup<string, string> _parts =
        advertisements.Distinct().ToLookup(static one => one.Key, static one => one.Part);

    private readonly CancellationTokenSource _stop =
        CancellationTokenSource.CreateLinkedTokenSource(lifetime.ApplicationStopping);

    private Task _running = Task.CompletedTask;
    private string? _problem;

    // Even the only agent can have other clients. A cluster in memory has no real time to wait for.
    private bool MayHaveCallers =>
        cluster is ClusterFront { State: not ClusterState.Stopped } front && front.Backend switch
        {
            AgentClient => true,
            EmbeddedNode => front.Members.Count(static member => member.State == MemberState.Alive) > 1,
            _ => false,
        };

    public Task StartedAsync(CancellationToken cancellationToken)
    {
        lifetime.ApplicationStarted.Register(() => _running = RunAsync(_stop.Token));
        return Task.CompletedTask;
    }

    /// <summary>The web server stops after this.</summary>
    public async Task StoppingAsync(CancellationToken cancellationToken)
    {
        await _stop.CancelAsync().ConfigureAwait(false);
        await _running.WaitAsync(cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        await Task.Delay(MayHaveCallers ? options.Value.WithdrawalDelay : default, cancellationToken)
            .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private async Task RunAsync(CancellationToken stop)
    {
        // The first update is unconditional: the list may still show the tags that an earlier run has withdrawn.
        for (bool isFirst = true; !stop.IsCancellationRequested; isFirst = false)
        {
            MemberList members = cluster.Members;
            bool isListed = _parts.All(tag => !tag.Except(PartsOf(members, tag.Key)).Any());
            if (isFirst || !isListed)
            {
                string? problem = await UpdateAsync(members, isOffered: true, stop).ConfigureAwait(false);
                if (problem is not null && problem != _problem)
                {
                    logger.NotAdvertised(problem);
                }

                _problem = problem;
            }

            Task next = isListed ? members.Replaced : UntilChangedAsync(members, stop);
            await next.WaitAsync(stop).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        if (await UpdateAsync(cluster.Members, isOffered: false, default).ConfigureAwait(false) is string reason)
        {
            logger.NotWithdrawn(reason);
        }
    }

    /// <summary>Waits until this member has changed, or it is time for another attempt.</summary>
    private async Task UntilChangedAsync(MemberList before, CancellationToken stop)
    {
        Task timeout = Task.Delay(_patience, stop);
        MemberList members = before;
        while (!timeout.IsCompleted && Own(members) == Own(before))
        {
            await Task.WhenAny(members.Replaced, timeout).ConfigureAwait(false);
            members = cluster.Members;
        }
    }

    /// <returns>Why the update has failed, or null.</returns>
    private async Task<string?> UpdateAsync(MemberList members, bool isOffered, CancellationToken stop)
    {
        Dictionary<string, string?> changes = [];
        Dictionary<string, string> held = [];
        foreach (IGrouping<string, string> tag in _parts)
        {
            string[] parts = PartsOf(members, tag.Key);
            string value = string.Join(',', isOffered ? parts.Union(tag) : parts.Except(tag));
            changes[tag.Key] = value.Length > 0 ? value : null;
            held[tag.Key] = isOffered ? string.Join(',', tag) : "";
        }

        using CancellationTokenSource timeout = CancellationTokenSource.CreateLinkedTokenSource(stop);
        timeout.CancelAfter(_patience);
        try
        {
            if (cluster is ClusterFront front)
            {
                await front.UpdateTagsAsync(changes, held, timeout.Token).ConfigureAwait(false);
            }
            else
            {
                await cluster.UpdateTagsAsync(changes, timeout.Token).ConfigureAwait(false);
            }

            return null;
        }
        catch (OperationCanceledException)
        {
            return stop.IsCancellationRequested ? null : "no confirmation in time";
        }
        catch (Exception error) when (error is ClusterException or ArgumentException or ObjectDisposedException)
        {
            // The tags of a node that has stopped do not matter, and the reason is in the log already.
            return cluster.State == ClusterState.Stopped ? null : error.Message;
        }
    }

    private Member? Own(MemberList members) => members.TryGet(cluster.Name, out Member? own) ? own : null;

    private string[] PartsOf(MemberList members, string key) =>
        Own(members)?.Tags.GetValueOrDefault(key)?.Split(',', StringSplitOptions.RemoveEmptyEntries) ?? [];
}
