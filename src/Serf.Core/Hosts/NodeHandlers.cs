using Serf.Cluster.Handlers;
using Serf.Deploys.Runs;
using Serf.Jobs.Handlers;

namespace Serf.Hosts;

/// <summary>The scheduler of a node's handlers, with the extensions that plug into it. One thread owns this.</summary>
internal sealed class NodeHandlers
{
    /// <param name="commandHost">Null if the host starts no commands, and copies no files.</param>
    public NodeHandlers(IJobObserver observer, IHandlerHost host, int queueDepthMax, ICommandHost? commandHost = null)
    {
        Scheduler = new HandlerScheduler(observer, host, queueDepthMax, commandHost);
        Scheduler.Table.Supplier = Jobs = new JobSlots(Scheduler, observer, host);
        Scheduler.Rules = Deploys = new DeployRules(Scheduler, observer, host, commandHost);
    }

    public HandlerScheduler Scheduler { get; }

    public JobSlots Jobs { get; }

    public DeployRules Deploys { get; }

    /// <summary>The runs of handlers and commands that are in progress.</summary>
    public int Count => Scheduler.Count + Deploys.Commands.Count;

    /// <inheritdoc cref="RunLauncher{TScript}.IsSyncing"/>
    public bool IsSyncing => Scheduler.IsSyncing || Deploys.Commands.IsSyncing;

    /// <inheritdoc cref="RunLauncher{TScript}.End"/>
    public void End()
    {
        Scheduler.End();
        Deploys.Commands.End();
    }
}
