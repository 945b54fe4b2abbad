using System;
using System.Threading;
using System.Threading.Tasks;
using Serf.Cluster.Members;
using Serf.Native.Front;
using Serf.Native.Node;
using Serf.Primitives;
using Serf.Swim;
using Serf.Wire.Messages;

namespace Serf.Native.Memory;

/// <summary>One run of an embedded node on a <see cref="Machine"/>.</summary>
internal sealed partial class MemoryNode : NodeBackend, IMemoryProcess
{
    private readonly MemoryWorld _world;
    private readonly NodeSettings _settings;
    private ClusterFeed? _feed;
    private Tags? _sharedTags;

    public MemoryNode(MemoryWorld world, Machine machine, NodeSettings settings, CallSigner signer)
        : base(signer)
    {
        (_world, _settings) = (world, settings);
        Host = new MemoryHost(world, machine, machine.Address) { Process = this };
    }

    public MemoryHost Host { get; }

    public SwimNode Swim => Runner.Node.Swim;

    public Instant NextDeadline => Runner.NextDeadline;

    public int BusyCount => _feed!.BusyCount;

    public override async ValueTask StartAsync(ClusterFeed feed, CancellationToken cancel)
    {
        (_feed, Host.Log) = (feed, feed.Log);
        TaskCompletionSource started = new(TaskCreationOptions.RunContinuationsAsynchronously);
        Post(now =>
        {
            SwimOptions swim = _settings.Swim with { Name = _settings.Name, AdvertiseAddress = Host.Address };
            Runner = new NodeRunner(_settings, swim, new NodeFiles(Host.Machine, Host, feed.Log), feed, Host, Host);
            _world.Add(Host);
            Runner.Start(now);
            ShareTags();
            _world.Agents.Add(Host.Machine);
            started.SetResult();
        });
        await started.Task.WaitAsync(cancel).ConfigureAwait(false);
    }

    public override async ValueTask DisposeAsync()
    {
        if (_feed is not null)
        {
            await CloseClientAsync().ConfigureAwait(false);
            Post(now =>
            {
                _world.RunUntil(() => Host.Ended.IsCompleted);
                Runner.Leave(now);
            });
            await Host.Ended.ConfigureAwait(false);
        }
    }

    /// <summary>Ends the node and the agent of its machine. Any thread.</summary>
    public void Kill()
    {
        _world.Post(() => _world.Agents.Kill(Host.Machine));
        Post(_ => Host.End(null));
        Host.Machine.Front!.Feed.Fail(new ClusterException(ClusterError.NodeFailed, "The node was killed."));
    }

    public override void Post(Action<Instant> work) => Host.Post(work);

    public void Advance(Instant now)
    {
        Runner.Advance(now);
        ShareTags();
        if (Runner.HasStopped)
        {
            Host.End(Runner.Failure);
        }
    }

    public void OnEnded(ClusterException? failure)
    {
        if (failure is not null)
        {
            _feed!.Fail(failure);
        }
    }

    public bool Knows(MemoryNode other) =>
        _feed!.Members.TryGet(other._feed!.Name, out Member? member) && member.State == MemberState.Alive
        && member.Equals(other._feed.Members[other._feed.Name]);

    protected override void OnCall(Task ended, CancellationToken cancel) =>
        _world.RunUntil(() => ended.IsCompleted || cancel.IsCancellationRequested || Host.Ended.IsCompleted);

    private void ShareTags()
    {
        if (_sharedTags?.IsSameAs(Runner.Node.Tags) != true)
        {
            _sharedTags = Runner.Node.Tags;
            Tags own = Tags.From(_sharedTags.Entries.ToArray().Where(static tag => !tag.Key.Equals(EmbeddedTag.Key)));
            _world.Agents.SetTags(Host.Machine, own);
        }
    }
}
