using System;
using System.Collections.Generic;
using Serf.Cluster.Files;
using Serf.Cluster.Gossip;
using Serf.Cluster.Members;
using Serf.Cluster.Results.Failed;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Serf.Swim.PushPull;
using Serf.Wire.Messages;

namespace Serf.Cluster.Results;

/// <summary>The parts that collect and report the results and the output of events.</summary>
internal sealed class ResultParts : INodeExtension
{
    private readonly NodeContext _node;
    private readonly IMemberView _members;

    public ResultParts(ClusterParts parts, FileExchange files)
    {
        _node = parts.Context;
        _members = parts.Members;
        Router = new ResultRouter(_node, _members, new MemberSender(_node, parts.Peers));
        Outputs = new OutputExchange(_node, _members, parts.Peers, Router);
        Repairs = new RepairExchange(_node, _members, parts.Peers);
        Collector = new ResultCollector(
            _node, _members, parts.Membership, parts.EventState, parts.Peers, Router, files, Outputs,
            parts.Events.Stored?.Writer, Answerers);
    }

    public ResultRouter Router { get; }

    public ResultCollector Collector { get; }

    public ResultResponder Responder => Collector.Responder;

    public OutputExchange Outputs { get; }

    public RepairExchange Repairs { get; }

    /// <summary>An extension may add to this, and set the next two, while it is constructed.</summary>
    public List<IProbeAnswerer> Answerers { get; } = [];

    public IReportRules Rules { get; set; } = new NoReportRules();

    /// <summary>A member has asked for results or output, in a call or, if that is null, in a packet.</summary>
    public Action<EventId, Instant, StreamCall?> OnAsked { get; set; } = static (_, _, _) => { };

    public NodePart[] PartsBeforeStore => [Collector];

    public NodePart[] PartsAfterStore => [Outputs];

    public bool Owns(SerfMessageType type) => type is SerfMessageType.ResultRequest or SerfMessageType.ResultResponse
        or SerfMessageType.OutputRequest or SerfMessageType.OutputResponse or SerfMessageType.Indirect
        or SerfMessageType.RepairRequest;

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
                    OnAsked(output.Id, at, call.Stream);
                    Outputs.Responder.HandleCall(output, call.Stream);
                });
                return true;
            case SerfMessageType.ResultRequest when ResultRequest.TryRead(body, out ResultRequest asked):
                OnAsked(asked.Id, _node.Swim.Now, call.Stream);
                Collector.HandleRequest(asked, relay: null, call);
                return true;
            case SerfMessageType.RepairRequest:
                return Repairs.HandleCall(body, call.Stream);
            default:
                return false;
        }
    }

    public void OnMemberEvent(SerfEventKind kind, ClusterMember member, Instant now) =>
        Collector.Selection.OnMemberEvent(kind, member, now);

    public void OnEventResent(EventId first, EventId again, int collisionCount, Instant now) =>
        _node.Later(at => Collector.Rename(first, again, at));

    /// <param name="relay">The member that has forwarded the message; null if it has come directly.</param>
    private bool TryHandle(SerfMessageType type, ReadOnlySpan<byte> body, ClusterMember? relay, Instant now)
    {
        switch (type)
        {
            case SerfMessageType.ResultRequest when ResultRequest.TryRead(body, out ResultRequest asked):
                OnAsked(asked.Id, now, null);
                Collector.HandleRequest(asked, relay);
                return true;
            case SerfMessageType.ResultResponse
                when ResultResponse.Read(body, out ulong token, out ReadOnlySpan<byte> from) is { } report:
                Router.OnResponse(from, relay);
                Collector.HandleReport(report, token, from, now);
                return true;
            case SerfMessageType.OutputRequest when OutputRequest.Read(body) is { } output:
                OnAsked(output.Id, now, null);
                Outputs.Responder.HandleRequest(output with { Relay = relay });
                return true;
            case SerfMessageType.OutputResponse when OutputResponse.Read(body.ToArray()) is { } output:
                Router.OnResponse(output.Node.Span, relay);
                Outputs.HandleResponse(output, now);
                return true;
            case SerfMessageType.Indirect when IndirectMessage.TryRead(body, out IndirectMessage indirect):
                if (indirect.IsForwarded)
                {
                    return _members.Find(indirect.Node) is not { } via
                        || TryHandle((SerfMessageType)indirect.Inner[0], indirect.Inner[1..], via, now);
                }

                Router.Forward(indirect);
                return true;
            default:
                return false;
        }
    }
}
