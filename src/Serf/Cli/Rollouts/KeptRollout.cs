using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Cluster.Results;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rollouts;
using Serf.Rpc.Protocol;
using Serf.Wire.Messages;

namespace Serf.Cli.Rollouts;

/// <summary>The steps before and after the batches of a kept rollout (<c>docs/protocol/kept.md#events</c>).</summary>
/// <param name="follow">The request for results, without the ID.</param>
internal sealed class KeptRollout(CliContext context, RpcClient client, SignFlag sign, FollowRunsRequest follow)
{
    // The tags of the nodes travel by gossip, and may come after their results.
    private const int TagPollCount = 100;
    private static readonly TimeSpan _tagPollInterval = TimeSpan.FromMilliseconds(50);

    /// <summary>The default of <c>-expect</c>. Nodes that are down get the record when they return.</summary>
    public static Expectation Expectation => Expectation.All with { IsOfLiving = true };

    /// <summary>
    /// The nodes that are down run the version together when they return, which <c>-batch</c> was to prevent.
    /// </summary>
    /// <returns>See <see cref="RolloutOptions.KeptExpectation"/>.</returns>
    public static Expectation? GuardOf(RolloutFlags flags, Flag<string> expect) =>
        flags.HasBatch ? ExpectFlag.Parse(expect) ?? Expectation.All : null;

    /// <summary>The mark of a step that is later than all that the live nodes have seen for the name.</summary>
    public static KeepMark Mark(KeepStep step, RpcClient client, ByteString name)
    {
        ulong ofAgent = client.Kept().Find(one => one.Name == name)?.Serial ?? 0;
        return new(step, KeptSerial.Next(
            ofAgent, NodeRecords.Read(client, name).Values, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(),
            (ulong)Random.Shared.Next()));
    }

    /// <summary>Sends the batches, and the record if they have succeeded.</summary>
    /// <param name="request">Its target has the mark of the batches.</param>
    /// <returns>The exit code.</returns>
    public int Run(Rollout rollout, ClusterSelection selection, EventRequest request)
    {
        string label = KeptEntry.LabelOf(new UserEvent(0, request.Target!.AddTo(request.Name), request.Payload, false));
        List<RpcMember> selected = selection.All().FindAll(selection.Matches);
        CheckTagRoom(selected, request.Name, label);
        return rollout.Run(() => Keep(rollout.Succeeded, selection, selected, request, label));
    }

    private void Keep(
        List<string> nodes, ClusterSelection selection, List<RpcMember> selected, EventRequest request, string label)
    {
        if (nodes.Count == 0)
        {
            throw new CommandException("Error: no node has succeeded, so this version is not kept");
        }

        EventTarget target = request.Target!.With(request.Target.Keep! with { Step = KeepStep.Record });
        Send(request with { Target = target }, nodes, () => selection.GoneSince(selected, selection.All()));
        for (int count = 0; count < TagPollCount && LacksTag(request.Name, nodes); count++)
        {
            client.Sleep(_tagPollInterval);
        }

        List<RpcMember> down = selection.All().FindAll(
            member => selection.Matches(member) && !ClusterSelection.IsAlive(member) && member.IsExpected);
        string rest = down.Count > 0 ? " Down: " + NameList.Of(down.ConvertAll(static one => one.Name)) : "";
        string text = $"Kept {request.Name} {label}. New nodes run it when they join.{rest}";
        context.Error.Write(VisibleText.Of(text) + "\n");
    }

    /// <summary>Sends a record or a deletion, and waits until these nodes have synced it.</summary>
    /// <param name="findGone">Returns the members that have retired or vanished meanwhile.</param>
    /// <exception cref="CommandException">One of them has not.</exception>
    public void Send(EventRequest request, List<string> nodes, Func<List<RpcMember>>? findGone = null)
    {
        string id = client.Publish(sign.Sign(request with { Coalesce = false }));
        Dictionary<string, EventReport> reports = [];
        client.ReadReports(follow with { Id = id }, (node, report) => reports[node] = report);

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

    private bool LacksTag(ByteString name, List<string> nodes) => client.Kept().Exists(status => status.Name == name
        && status.Nodes.Exists(
            node => node.State is not (KeptNode.Current or KeptNode.Down) && nodes.Contains(node.Name)));

    private static void CheckTagRoom(List<RpcMember> members, ByteString name, string label)
    {
        KeyValuePair<ByteString, ByteString> tag =
            new(ByteString.FromText(KeptEntry.TagPrefix + name), ByteString.FromText(label));
        members = members.FindAll(member => ClusterSelection.IsAlive(member)
            && !KeptEntry.Fits(Tags.From([.. member.Tags.Entries, tag])));
        if (members.Count > 0)
        {
            throw new CommandException(VisibleText.Of(
                $"Error: no room for the tag {tag.Key} on {NameList.Of(members.ConvertAll(static one => one.Name))}: "
                + $"it needs the tags to be within {KeptEntry.TagsSizeMax} bytes. Nothing was sent"));
        }
    }
}
