using System;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Output;
using Serf.Jobs.WorkQueue;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>The parts that collect and report the results and the output of events.</summary>
internal sealed class ResultParts : INodeExtension
{
    private readonly NodeContext _node;
    private readonly IMemberView _members;
    private readonly ResultRouter _router;

    public ResultParts(ClusterNode node, WorkQueueCoordinator workQueue)
    {
        ClusterParts parts = node.Parts;
        _node = parts.Context;
        _members = parts.Members;
        _router = new ResultRouter(_node, _members, new MemberSender(_node, parts.Peers));
        Outputs = new OutputExchange(_node, _members, parts.Peers, _router);
        Collector = new ResultCollector(
            _node, _members, parts.Membership, parts.EventState, parts.Peers, _router, workQueue, node.Files, Outputs,
            parts.Events.Stored?.Writer);
        Runs = new LastingRuns(_node, workQueue, Collector);
        Commands = new CommandShutdown(_node, _members, Collector);
    }

    public ResultCollector Collector { get; }

    public OutputExchange Outputs { get; }

    public LastingRuns Runs { get; }

    public CommandShutdown Commands { get; }

    public NodePart[] PartsBeforeStore => [Collector];

    public NodePart[] PartsAfterStore => [Outputs, Commands];

    public bool Owns(SerfMessageType type) => type is SerfMessageType.ResultRequest or SerfMessageType.ResultResponse
        or SerfMessageType.OutputRequest or SerfMessageType.OutputResponse or SerfMessageType.Indirect;

    public bool IsOnlyForOwnCluster(SerfMessageType type) => false;

    public bool HandleMessage(SerfMessageType type, ReadOnlySpan<byte> body, Instant now) =>
        TryHandle(type, body, relay: null, now);

    public bool HandleCall(SerfMessageType type, ReadOnlySpan<byte> body, IncomingCall call, Instant now)
    {
        switch (type)
        {
            case SerfMessageType.OutputRequest when OutputRequest.Read(body) is { } output:
                _node.Later(at =>
                {
                    Commands.OnAsked(output.Id, at, call.Stream);
                    Outputs.Responder.HandleCall(output, call.Stream);
                });
                return true;
            case SerfMessageType.ResultRequest when ResultRequest.TryRead(body, out ResultRequest asked):
                Commands.OnAsked(asked.Id, _node.Swim.Now, call.Stream);
                Collector.HandleRequest(asked, relay: null, call);
                return true;
            default:
                return false;
        }
    }

    public void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now) =>
        Collector.Selection.OnMemberEvent(kind, member, now);

    public void OnEventResent(EventId first, EventId again, int collisionCount, Instant now) =>
        _node.Later(at => Collector.Rename(first, again, at));

    public bool KeepsNodeUp(Instant now) => Commands.Awaited(now) is not null;

    /// <param name="relay">The member that has forwarded the message; null if it has come directly.</param>
    private bool TryHandle(SerfMessageType type, ReadOnlySpan<byte> body, ClusterMember? relay, Instant now)
    {
        switch (type)
        {
            case SerfMessageType.ResultRequest when ResultRequest.TryRead(body, out ResultRequest asked):
                Commands.OnAsked(asked.Id, now);
                Collector.HandleRequest(asked, relay);
                return true;
            case SerfMessageType.ResultResponse
                when ResultResponse.Read(body, out ulong token, out ReadOnlySpan<byte> from) is { } report:
                _router.OnResponse(from, relay);
                Collector.HandleReport(report, token, from, now);
                return true;
            case SerfMessageType.OutputRequest when OutputRequest.Read(body) is { } output:
                Commands.OnAsked(output.Id, now);
                Outputs.Responder.HandleRequest(output with { Relay = relay });
                return true;
            case SerfMessageType.OutputResponse when OutputResponse.Read(body.ToArray()) is { } output:
                _router.OnResponse(output.Node.Span, relay);
                Outputs.HandleResponse(output, now);
                return true;
            case SerfMessageType.Indirect when IndirectMessage.TryRead(body, out IndirectMessage indirect):
                if (indirect.IsForwarded)
                {
                    return _members.Find(indirect.Node) is not { } via
                        || TryHandle((SerfMessageType)indirect.Inner[0], indirect.Inner[1..], via, now);
                }

                _router.Forward(indirect);
                return true;
            default:
                return false;
        }
    }
}
