using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Signing;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Simulation.Agents;

namespace Serf.Simulation.Files;

/// <summary>Clients send deploys and jobs with files.</summary>
internal sealed class FileWorkload : Workload
{
    public FileWorkload(SimCluster cluster)
        : base(cluster)
    {
        Checker = new FileChecker(cluster);
        cluster.Observers.Add(Checker);
    }

    public FileChecker Checker { get; }

    /// <summary>Deploys and jobs need a signature.</summary>
    public bool IsSigned { get; init; }

    public bool HasJobs { get; init; }

    public static bool HasSucceeded(Machine machine, FileSend send) =>
        machine.Runs.Exists(run => run.HasSucceeded && run.SeenAt != Instant.Never && run.IsOf(send));

    public override void Equip(Machine machine)
    {
        machine.Files.IsAlteredByHandler = !HasJobs && Random.Below(6) == 0;
        Equip(machine, handlerCount: machine.Files.IsAlteredByHandler ? 1 : (Random.Below(5) + 2) / 3);
    }

    /// <param name="handlerCount">Its handlers for deploys.</param>
    public void Equip(Machine machine, int handlerCount)
    {
        machine.Handlers.AddRange(
            Enumerable.Range(0, handlerCount).Select(static index => $"user:{FileSend.Deploy}=deploy{index}"));
        machine.Handlers.AddRange(HasJobs ? [$"one:{FileSend.Job}=encode"] : []);
        machine.SignedNames.AddRange(IsSigned ? [FileSend.Deploy, FileSend.Job] : []);
    }

    public override void Begin(double pace = 1) => Cluster.Repeat(pace * 0.4, SendAny);

    public override void SendAny(SimAgent agent)
    {
        List<FileSend> earlier = Checker.Sends;
        SentFiles files = earlier.Count > 0 && Random.Below(5) == 0
            ? earlier[Random.Below(earlier.Count)].Files
            : SentFiles.Draw(Random);

        bool isForAll = Random.Below(3) > 0;
        int[] nodes = isForAll
            ? []
            : [.. Cluster.Present.Where(one => Random.Below(3) > 0 && !one.ChangesName)
                .Select(static one => one.Slot)];
        FileSend send = HasJobs && Random.Below(2) == 0 ? Plan(files, FileSend.Job) : Plan(files, nodes: nodes) with
        {
            Coalesces = Random.Below(2) == 0,
            IsFetchOnly = Random.Below(8) == 0,
            IsForged = IsSigned && Random.Below(5) == 0,
        };
        if (agent.Accepts(send.Target))
        {
            Send(agent, send, (id, error) =>
            {
                if (error is null && !send.IsFetchOnly)
                {
                    Accepted?.Invoke(agent, send, id);
                }
            });
        }
    }

    public FileSend Plan(SentFiles files, string name = FileSend.Deploy, int[]? nodes = null) =>
        new(Checker.Sends.Count, files, name, nodes ?? []);

    /// <summary>Uploads the files and sends their event, as <c>serf event -file</c> does.</summary>
    /// <param name="ended">Gets the ID, and null or the error.</param>
    public void Send(SimAgent agent, FileSend send, Action<EventId, string?> ended)
    {
        FileDisk disk = agent.Machine.Files;
        Checker.Sends.Add(send);
        send.Files.Upload(agent, isForCommand: false, error =>
        {
            agent.Note($"has uploaded {send}: {error ?? "ok"}");
            if (error is not null)
            {
                ended(default, error);
                return;
            }

            bool isWhole = disk.HasWhole(send.Files, mustBeSynced: true) || disk.IsAlteredByHandler;
            agent.Host.Require(isWhole ? null : $"it confirms the upload of {send} too early");
            agent.Send(WireNameOf(send, agent.RightTime), send.Payload, send.Coalesces, ended, target: send.Target);
        });
    }

    /// <returns>Null, or why the event was not sent.</returns>
    public string? SendAndWait(SimAgent agent, FileSend send)
    {
        List<string?> errors = [];
        Send(agent, send, (_, error) => errors.Add(error));
        Cluster.RunUntil(
            () => errors.Count > 0 || agent.Host.IsStopped ? null : $"{send} is not confirmed", step: 0.002);
        return errors.Count > 0 ? errors[0] : "the agent has ended";
    }

    public override string? Unfinished() =>
        Cluster.Unsettled() ?? Cluster.Agents.Select(Unfinished).OfType<string>().FirstOrDefault();

    // The agent saves the progress from time to time, also during a fetch.
    public override void OnFilesClaimed(SimAgent agent, FileClaim claim, string handler) =>
        agent.Handlers.Do(static scheduler => scheduler.Table.SaveCheckpoints());

    public override void OnRunStarted(SimRun run)
    {
        if (Checker.SendOf(run.Event) is not { } send)
        {
            return;
        }

        run.Duration = Random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(200));
        if (run.Machine.Files.IsAlteredByHandler && Cluster.World.Chaos.IsOn)
        {
            Cluster.See("handler altered a file");
            run.Failure = run.Invocation.Attempt == 1 ? SimRun.ExitFailure : null;
            run.OnExit = () => run.Machine.Files.Damage(send.Files.Id, send.Files.Contents[0].Name);
        }
    }

    private string? Unfinished(SimAgent agent)
    {
        if (Checker.OwedBy(agent.Machine) is { } owed)
        {
            return $"{agent} has not finished {owed}";
        }

        if (agent.Host.Serf.Jobs.Queues.List(ByteString.FromText(FileSend.Job), JobPhase.Waiting, 1).Count > 0)
        {
            return $"{agent} has a waiting job";
        }

        return Checker.Sends.Exists(send => agent.Host.Serf.Files.IsClaimed(send.Files.Id))
            ? $"{agent} keeps a claim"
            : null;
    }

    private ByteString WireNameOf(FileSend send, long wallTime)
    {
        ByteString name = ByteString.FromText(send.Name);
        EventTarget signed =
            send.IsForged ? send.Target.With(new EventFiles(new(SimSigner.Key), send.IsFetchOnly)) : send.Target;
        SignedContent content = new(SignedKind.Event, name, signed.Bytes, send.Payload);
        return send.Target.AddTo(
            IsSigned ? SimSigner.Sign(content, wallTime, TimeSpan.FromDays(1), SimSigner.Key).AddTo(name) : name);
    }
}
