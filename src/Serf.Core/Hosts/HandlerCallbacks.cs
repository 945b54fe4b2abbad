using System;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Jobs.Handlers;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;

namespace Serf.Hosts;

/// <summary>
/// Receives what handlers report and ask for, and passes it to the log, the store or the node thread. On the
/// handler thread.
/// </summary>
internal class HandlerCallbacks(AgentHost host) : IJobObserver
{
    public void Report(LogLevel level, string text) => host.Log.Write(level, text);

    public virtual void ReadStored(StoredEventQueue queue, ulong position) =>
        host.Store!.Read(position, (events, next, lostCount) => host.Link.Fill(queue, events, next, lostCount));

    public void RunOnNode(Action<Instant> work) => host.Platform.Post(work);

    public virtual void RunOnWorkQueue(Action<IWorkQueue, Instant> work) =>
        host.Platform.Post(now => work(host.Node.Jobs.WorkQueue, now));

    public void Respond(QueryEvent query, byte[] output) =>
        host.Platform.Post(now => host.Router.Responder.Respond(query, output, now));

    public virtual void ClaimFiles(FileClaim claim) =>
        host.Platform.Post(now => host.Node.Files.Claim(claim, now));

    public void ReleaseFiles(FileClaim claim) => host.Platform.Post(now => host.Node.Files.Release(claim, now));

    public virtual void Drained()
    {
    }

    public virtual void Ended(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (isOver)
        {
            host.Link.Repairs?.Failed.Record(invocation, outcome);
        }

        OnEnded(invocation, command, outcome, isOver);
    }

    public void CommandEnded(HandlerInvocation invocation, string command, in RunOutcome outcome) =>
        OnEnded(invocation, command, outcome, isOver: true);

    public void Dropped(HandlerInvocation invocation, string command, string reason) =>
        OnEnded(invocation, command, new RunOutcome(reason), isOver: true);

    /// <summary>An earlier agent has ended during a command. On the main thread, before the node starts.</summary>
    public void Interrupted(EventId id, string command)
    {
        host.Log.Write(LogLevel.Warn, $"agent: Command {id}: {FailureText.Interrupted}: {GoText.Quote(command)}");
        host.Store!.Add(id, RunResults.OfInterruptedCommand(command, host.WallTime));
    }

    protected virtual void OnEnded(HandlerInvocation invocation, string command, in RunOutcome outcome, bool isOver)
    {
        if (invocation.Event is QueryEvent query)
        {
            OnQueryRunEnded(query, RunResults.Of(invocation, command, outcome, isOver, host.WallTime), outcome);
        }
        else
        {
            host.Link.Ended(invocation, command, outcome, isOver);
        }
    }

    private void OnQueryRunEnded(QueryEvent query, HandlerResult result, RunOutcome outcome) =>
        host.Platform.Post(_ => host.Router.OnQueryRunEnded(query, result, outcome));
}
