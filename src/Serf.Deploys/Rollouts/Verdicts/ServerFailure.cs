using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.History;
using Serf.Cluster.Results;
using Serf.Primitives.Text;

namespace Serf.Deploys.Rollouts.Verdicts;

/// <summary>A server that should have succeeded in a rollout, and has failed or has no result.</summary>
/// <param name="Event">The event that has its result; null if it has had no batch.</param>
internal sealed record ServerFailure(string Node, EventReport Report, EventId? Event)
{
    /// <summary>It has no result.</summary>
    public bool IsOpen { get; init; }

    /// <summary>It was out of service before it ever ran this version.</summary>
    public bool WasSick { get; init; }

    /// <summary>It may have served until its batch of this try.</summary>
    public bool HasServed { get; init; }

    /// <summary>It has gone down in its batch, and was not sick before, so the version may be the cause.</summary>
    public bool HasGoneDown { get; init; }

    /// <summary>It is down, and has had no batch.</summary>
    public bool WasDownBeforeBatch { get; init; }

    /// <summary>No program has started there. A silent one may have got a batch whose ID the client has lost.</summary>
    public bool IsUntouched => IsRefusal(Report) || (Event is null && Report.State != RunState.Silent);

    /// <summary>The user has ended its run.</summary>
    public bool IsStopped => FailureText.KindOf(HeldNode.FailureOf(Report)).IsStop;

    /// <summary>It had the version, and so has run only the check.</summary>
    public bool WasSkipped => Report.Results is [{ IsSuccess: true } run, ..]
        && run.Output.AsSpan().SequenceEqual(RunOutcome.Unchanged.Output);

    public static List<ServerFailure> AllOf(RolloutPlanner batches) => batches.Outcome
        .Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused))
        .ConvertAll(node => Of(batches.ProgressOf(node), batches.Outcome.Of(node) != NodeOutcome.Failed));

    public static ServerFailure Of(ServerProgress server, bool isOpen) =>
        new(server.Name, server.Report!, server.CheckedIn ?? server.Batch?.Id)
        {
            IsOpen = isOpen,
            WasSick = server.Batch?.Before == Service.OutOfService,
            HasServed = !BatchRule.IsFree(server),
            WasDownBeforeBatch = server is { Batch: null, IsAlive: false },
            HasGoneDown = IsLostSinceEarlierTry(server)
                || (MayBeToBlame(server) && (!server.IsAlive || server.Report!.State == RunState.Down)),
        };

    public static string NamesOf(IEnumerable<ServerFailure> failures) =>
        NameList.Of(failures.Select(static one => one.Node).ToList());

    public static bool IsRefusal(EventReport report) =>
        report.LastResults is [_, ..] results && results.TrueForAll(static one => one.Kind.IsRefusal);

    // It has not answered the transfer, although the members may still list it as alive.
    private static bool IsLostSinceEarlierTry(ServerProgress server) =>
        server is { Batch: null, Service: Service.Taken, Report.State: RunState.NotRun };

    // The version has run there, or its check, and nothing else had broken the server before.
    private static bool MayBeToBlame(ServerProgress server) =>
        !BatchRule.IsFree(server) || server.Batch?.Before is Service.Taken or Service.HasVersion;
}
