using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Rpc;

namespace Serf.Jobs.Rpc;

/// <summary>The handlers of an agent that are its clients. On the node thread.</summary>
internal interface IClientRules
{
    List<HandlerRule> ClientRules { get; }

    /// <summary>The retries of a handler that sets none.</summary>
    int RetryCount { get; }

    /// <summary>Applies the configured handlers together with these.</summary>
    void SetClientRules(List<HandlerRule> rules);
}

/// <summary>Makes each client that runs jobs a persistent <c>one:</c> handler. On the node thread.</summary>
internal sealed class JobClients(
    IHostClock clock, JobsExtension jobs, IClientRules settings, Action<Action<HandlerScheduler>> onHandlerThread,
    ClientRuns runs) : IJobClients
{
    // The handler thread looks at each slot in each turn.
    private const int SlotCountMax = 1024;

    // Also the clients that have stopped: they keep their names and slots until they disconnect.
    private readonly List<HandlerRule> _connected = [];
    private readonly List<HandlerRule> _silent = [];

    public string? Add(JobClient client, EventFilter queue, string name, HandlerOptions options)
    {
        if (!jobs.SharesWork)
        {
            return RpcNames.NoJobs + "it needs eager gossip, protocol version 3 and at most 507 bytes of tags";
        }

        if (options.Backoff is not null && (options.Retries ?? settings.RetryCount) == 0)
        {
            return "the handler has a backoff but no retries. Set its retries, or the agent's handler_retries";
        }

        int slotCount = options.Concurrency ?? 1;
        _connected.ForEach(rule => slotCount += rule.Options.Concurrency ?? 1);
        if (slotCount > SlotCountMax)
        {
            return "the clients of an agent can run at most 1024 jobs at once";
        }

        // Rules with the same command would make one handler.
        string wanted = name.Length > 0 ? "client " + name : "client";
        string command = wanted;
        for (int number = 2; _connected.Exists(rule => rule.Command == command); number++)
        {
            command = $"{wanted} ({number})";
        }

        HandlerRule added = new(queue, command, IsWorker: true) { Options = options, Client = client };
        _connected.Add(added);
        settings.SetClientRules([.. settings.ClientRules, added]);
        if (jobs.Queues.IsQueue(queue.Name))
        {
            return null;
        }

        Remove(client);
        return "there are too many queues";
    }

    public void Confirm(int run) => onHandlerThread(_ => runs.Confirm(run));

    public void Finish(int run, RunOutcome? outcome, TimeSpan[] passed) =>
        onHandlerThread(_ => runs.Finish(run, outcome, passed));

    public void SetSilent(JobClient client, bool isSilent)
    {
        _silent.RemoveAll(rule => rule.Client == client);
        _silent.AddRange(_connected.FindAll(rule => isSilent && rule.Client == client));
        jobs.WorkQueue.SetSilent(_silent.ConvertAll(static rule => rule.Filter.Name), clock.Now);
        onHandlerThread(_ => client.IsSilent = isSilent);
    }

    public void Stop(JobClient client) => Stop(client, isGone: false);

    public void Remove(JobClient client)
    {
        _connected.RemoveAll(rule => rule.Client == client);
        Stop(client, isGone: true);
        if (_silent.Exists(rule => rule.Client == client))
        {
            SetSilent(client, isSilent: false);
        }
    }

    private void Stop(JobClient client, bool isGone)
    {
        List<HandlerRule> others = settings.ClientRules.FindAll(rule => rule.Client != client);
        if (others.Count < settings.ClientRules.Count)
        {
            settings.SetClientRules(others);
        }

        onHandlerThread(_ => runs.Stop(client, isGone));
    }
}
