using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Rollouts;
using Serf.Cli.Run;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rollouts;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Kept;

/// <summary>The steps before and after the batches of a kept rollout (<c>docs/protocol/kept.md#events</c>).</summary>
internal sealed class KeptRollout
{
    // The tags of the nodes travel by gossip, and may come after their results.
    private const int TagPollCount = 100;
    private static readonly TimeSpan _tagPollInterval = TimeSpan.FromMilliseconds(50);

    private readonly CliContext _context;
    private readonly RpcClient _client;
    private readonly SignFlag _sign;
    private readonly ByteString _name;
    private readonly ByteString _cluster;

    /// <summary>Reads what the agent knows of the name.</summary>
    public KeptRollout(CliContext context, RpcClient client, SignFlag sign, ByteString name)
    {
        (_context, _client, _sign, _name) = (context, client, sign, name);
        Status = client.Kept(out _cluster).Find(one => one.Name == name);
    }

    /// <summary>The default of <c>-expect</c>. Nodes that are down get the record when they return.</summary>
    public static Expectation Expectation => Expectation.All with { IsOfLiving = true };

    /// <summary>As it was before this rollout; null for a new name.</summary>
    public KeptStatus? Status { get; }

    /// <summary>Takes the lines that must follow the command's error; null to print them at once.</summary>
    public List<string>? LastLines { get; init; }

    /// <summary>The caller rolls back after a failure, so the user needs no command for that.</summary>
    public bool RollsBack { get; set; }

    /// <summary>The record of this rollout is confirmed.</summary>
    public bool HasKept { get; private set; }

    /// <summary>
    /// The nodes that are down run the version together when they return, which <c>-batch</c> was to prevent.
    /// </summary>
    /// <returns>See <see cref="RolloutOptions.KeptExpectation"/>.</returns>
    public static Expectation? GuardOf(RolloutFlags flags, Flag<string> expect) =>
        flags.HasBatch ? ExpectFlag.Parse(expect) ?? Expectation.All : null;

    /// <returns>The caller disposes of it; null if nothing is signed.</returns>
    public SigningKey? OpenKey() =>
        _sign.OpenIfNeeded(_context, _client, _name, isSigned: Status?.Record?.Signature is not null);

    /// <summary>A forgotten <c>-tag</c> must not install the version on all nodes.</summary>
    public EventTarget WithKeptFilters(EventTarget given) =>
        given.Filters.Count == 0 && (Status?.Record ?? Status?.Attempt?.Record)?.Target is { } kept
            ? EventTarget.Of([.. given.Nodes], kept.Filters)
            : given;

    /// <summary>Marks a step that is later than all that the live nodes have seen for the name.</summary>
    /// <exception cref="CommandException">A member is too old for it.</exception>
    public EventTarget Mark(EventTarget target, KeepStep step, KeptDetails details)
    {
        long now = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        ulong serial = KeptSerial.Next(
            Status?.Serial ?? 0, NodeRecords.Read(_client, _name).Values, now, (ulong)Random.Shared.Next());
        target = target.With(new KeepMark(step, serial));
        if (!KnowsDetails(isDeploy: target.Command is not null, details.IsForced))
        {
            return target;
        }

        return target.With(details with
        {
            Cluster = _cluster,
            Time = now,
            LamportTime = 0,
            FirstSerial = Status?.Record is { } kept ? KeptEntry.FirstSerialOf(kept) : serial,
        });
    }

    /// <summary>The checks and hints before the first change.</summary>
    /// <param name="request">Its target has the files, and the mark of the batches.</param>
    /// <exception cref="CommandException">The rollout must not start.</exception>
    public void Review(EventRequest request)
    {
        UserEvent version = VersionIn(request);
        if (Status?.Record is { } kept && kept.IsDeploy != version.IsDeploy)
        {
            string kind = kept.IsDeploy ? "a deploy" : "an event";
            throw new CommandException(VisibleText.Of($"Error: '{_name}' is kept as {kind}. Use another name"));
        }

        if (IsForSomeNodes(request) && !IsKept(version))
        {
            throw new CommandException(
                "Error: -node only runs the kept version again, and this one has another label, command or files. "
                + "To install it on all its nodes, leave out -node");
        }

        List<RpcMember> members = _client.MembersOfCluster();
        ClusterSelection selection = new(_context, _client, request.Target!);
        selection.Check(members);
        KeptReview.CheckTagRoom(members.FindAll(selection.Matches), version);
        if (!IsForSomeNodes(request))
        {
            KeptReview review = new(_context, Status, members);
            review.CheckFilters(request.Target!);
            review.MentionRebuild(version);
            review.MentionDroppedCheck(version);
            review.MentionStranded(version, members.FindAll(selection.Matches));
            review.WarnOfOutage(version, members.FindAll(selection.Matches));
        }
    }

    /// <summary>From here on, a rollback restores the kept version, even if no node has begun.</summary>
    /// <inheritdoc cref="Review" path="/param"/>
    public void Announce(EventRequest request)
    {
        if (request.Target!.Details is not null && !IsForSomeNodes(request))
        {
            Announce(_sign.Sign(StepOf(request, KeepStep.Attempt)), request.Target.IsDeploy);
        }
    }

    /// <summary>Sends the batches, and the record if they have succeeded.</summary>
    /// <inheritdoc cref="Review" path="/param"/>
    /// <param name="follow">The request for results, without the ID.</param>
    /// <returns>The exit code.</returns>
    public int Run(
        Rollout rollout, ClusterSelection selection, EventRequest request, FollowRunsRequest follow, NextCommands next)
    {
        if (IsForSomeNodes(request))
        {
            return rollout.Run();
        }

        List<RpcMember> selected = selection.All().FindAll(selection.Matches);
        KeptStatus? after = null;
        int status;
        try
        {
            status = rollout.Run(() => after = Keep(rollout, selection, selected, request, follow));
        }
        catch (RpcClientException exception) when (exception.IsAway || _client.IsInterrupted)
        {
            ExplainLoss(rollout, VersionIn(request), next);
            throw;
        }

        if (status != 0)
        {
            ExplainFailure(rollout, VersionIn(request), next);
            return status;
        }

        return ReportStranded(after, next);
    }

    /// <summary>Names the nodes that a rollback has left out.</summary>
    /// <returns>The exit code.</returns>
    public int ReportStranded(KeptStatus? status, NextCommands next)
    {
        if (new KeptAftermath(status, next).Stranded() is not { } text)
        {
            return 0;
        }

        _context.Error.Write($"Error: {text}\n");
        return 1;
    }

    /// <summary>Sends a record or a deletion, and waits until these nodes have synced it.</summary>
    /// <param name="findGone">Returns the members that have retired or vanished meanwhile.</param>
    /// <exception cref="CommandException">One of them has not.</exception>
    public void Send(
        EventRequest request, FollowRunsRequest follow, List<string> nodes, Func<List<RpcMember>>? findGone = null)
    {
        string id = _client.Publish(_sign.Sign(request));
        Dictionary<string, EventReport> reports = [];
        _client.ReadReports(follow with { Id = id }, (node, report) => reports[node] = report);

        // A node without an event store keeps nothing.
        nodes = nodes.FindAll(
            node => reports.GetValueOrDefault(node) is not ({ IsSuccess: true } or { State: RunState.NoHandler }));

        // A node that is gone for good needs no record, but some other node must have it.
        if (nodes.Count > 0 && findGone is not null && reports.Values.Any(static report => report.IsSuccess))
        {
            findGone().ForEach(member => nodes.Remove(member.Name.ToString()));
        }

        if (nodes is [{ } first, ..])
        {
            string reason =
                reports.GetValueOrDefault(first) is { Results: [.., { } last] } ? last.Failure : "no answer";
            throw new CommandException(VisibleText.Of(
                $"Error: {NameList.Of(nodes)} did not confirm the record ({reason}). Other nodes may have it. "
                + "See 'serf kept', and repeat the command"));
        }
    }

    // A batch for named nodes repairs them, and changes nothing in the table.
    private static bool IsForSomeNodes(EventRequest request) => request.Target!.Nodes.Count > 0;

    private static UserEvent VersionIn(EventRequest request) =>
        new(0, request.Target!.AddTo(request.Name), request.Payload, coalesce: false);

    private static EventRequest StepOf(EventRequest request, KeepStep step) => request with
    {
        Target = request.Target!.With(request.Target.Keep! with { Step = step }),
        Coalesce = false,
        Lifetime = 0,
    };

    private void Announce(EventRequest attempt, bool isDeploy)
    {
        try
        {
            _ = _client.Publish(attempt);
        }
        catch (RpcClientException exception) when (isDeploy && exception.Kind == RpcErrorKind.TooLarge)
        {
            throw new CommandException(
                $"Error: the command is too long ({exception.Message}). Put it into a script, and send that along: "
                + "serf deploy -file=script.sh NAME VERSION -- sh script.sh");
        }
    }

    private bool IsKept(UserEvent version) =>
        Status?.Record is { } kept && ContentHash.OfVersion(kept) == ContentHash.OfVersion(version);

    // Release 1.19 would take the details of an event for a filter of its own, and refuse the next rollout.
    // It takes a deploy for a command to other nodes.
    private bool KnowsDetails(bool isDeploy, bool isForced)
    {
        string? entry = _client.OwnName();
        List<RpcMember> earlier = _client.MembersOfCluster().FindAll(member => !FleetSurvey.KeepsRecords(member)
            && (isDeploy ? MemberSelection.NameOf(member) == entry : ClusterSelection.IsAlive(member)));
        if (earlier.Count > 0 && (isDeploy || isForced))
        {
            throw new CommandException(VisibleText.Of(
                $"Error: {(isDeploy ? "a deploy" : "-force")} needs release 1.20 on "
                + $"{NameList.Of(earlier.ConvertAll(MemberSelection.NameOf))}. Nothing was sent"));
        }

        return earlier.Count == 0;
    }

    /// <returns>The status with the record.</returns>
    private KeptStatus? Keep(
        Rollout rollout, ClusterSelection selection, List<RpcMember> selected, EventRequest request,
        FollowRunsRequest follow)
    {
        List<string> nodes = rollout.Succeeded;
        if (nodes.Count == 0)
        {
            throw new CommandException("Error: no node has succeeded, so this version is not kept");
        }

        UserEvent version = VersionIn(request);
        EventRequest record = StepOf(request, KeepStep.Record);
        if (version.Details is { } details)
        {
            EventTarget target = record.Target!.With(details with
            {
                IsForced = false,
                LamportTime = rollout.Id.Time,

                // After a repeat, another rollback would otherwise install the version that the first has removed.
                IsRollback = details.IsRollback || (IsKept(version) && Status!.Record!.Details is { IsRollback: true }),
            });
            record = record with { Target = target };
        }

        Send(record, follow, nodes, () => selection.GoneSince(selected, selection.All()));
        HasKept = true;
        KeptStatus? status = AwaitTags(node => node.State is KeptNode.Current or KeptNode.Down, nodes);
        List<RpcMember> down = selection.All().FindAll(
            member => selection.Matches(member) && !ClusterSelection.IsAlive(member) && member.IsExpected);
        string rest = down.Count > 0 ? " Down: " + NameList.Of(down.ConvertAll(static one => one.Name)) : "";
        if (status?.Nodes.FindAll(static node => node.State == KeptNode.NoHandler) is [_, ..] idle)
        {
            rest += " Selected, but without a handler: " + NameList.Of(idle.ConvertAll(static node => node.Name));
        }

        Print($"Kept {_name} {KeptEntry.LabelOf(version)}. New nodes run it when they join.{rest}");
        return status;
    }

    private void ExplainFailure(Rollout rollout, UserEvent version, NextCommands next)
    {
        string label = KeptEntry.LabelOf(version);
        if (version.Details is { IsRollback: true } && rollout is { HasSentBatch: false, Failed: [_, ..] })
        {
            Print($"No node has changed. If no live node has the files of {label}, start one that has them, or deploy "
                + $"{label} again with its files");
            return;
        }

        if (StatusAfter(rollout, label) is not { } status)
        {
            ExplainLoss(rollout, version, next);
            return;
        }

        KeptAftermath aftermath = new(status, next);
        Print(aftermath.FailureOf(version, rollout.Failed));
        if (!RollsBack)
        {
            aftermath.AdviceOn(version).ForEach(Print);
        }

        int soundCount = status.Nodes.Count(
            node => node.State is not (KeptNode.Down or KeptNode.Stranded) && !rollout.Failed.Contains(node.Name));
        if (version.Details is { IsRollback: true } && status.Serial <= version.Keep!.Serial && soundCount > 0)
        {
            Print($"To go on in spite of a broken node, add -expect={soundCount}");
        }
    }

    /// <returns>Null if the agent cannot be asked.</returns>
    private KeptStatus? StatusAfter(Rollout rollout, string label)
    {
        try
        {
            return _client.IsInterrupted ? null : AwaitTags(
                node => node.State == KeptNode.Down || node.Version.StartsWith(label, StringComparison.Ordinal),
                rollout.Succeeded);
        }
        catch (RpcClientException)
        {
            return null;
        }
    }

    private void ExplainLoss(Rollout rollout, UserEvent version, NextCommands next)
    {
        if (!rollout.HasBegun)
        {
            return;
        }

        KeptAftermath aftermath = new(Status, next);
        List<string> lines = [aftermath.LastKnownOf(version, rollout), .. aftermath.AdviceOn(version)];
        lines.ForEach(LastLines is null ? Print : LastLines.Add);
    }

    private KeptStatus? AwaitTags(Predicate<KeptNode> isShown, List<string> nodes)
    {
        for (int count = 1; ; count++)
        {
            KeptStatus? status = _client.Kept().Find(one => one.Name == _name);
            bool lacksTag = status?.Nodes.Exists(node => !isShown(node) && nodes.Contains(node.Name)) == true;
            if (!lacksTag || count == TagPollCount)
            {
                return status;
            }

            _client.Sleep(_tagPollInterval);
        }
    }

    private void Print(string text) => _context.Error.Write(VisibleText.Of(text) + "\n");
}
