using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Deploys.Turns;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>alarms</c>.</summary>
internal record struct AlarmsReply(IReadOnlyList<RpcAlarm> Alarms, IReadOnlyList<ByteString> Unanswered) : IRecord
{
    private IReadOnlyList<RpcTurn>? _turns;
    private IReadOnlyList<ByteString>? _stopped;
    private IReadOnlyList<RpcAlarm>? _notices;
    private IReadOnlyList<RpcNodeCount>? _failedEvents;
    private IReadOnlyList<RpcNodeCount>? _backlogs;

    public static AlarmsReply Of(AlarmReport report) => new(
        report.Alarms.ConvertAll(RpcAlarm.Of), report.Unanswered.ConvertAll(ByteString.FromText))
    {
        _turns = report.Turns.Claims.ConvertAll(static claim => new RpcTurn(claim.ToBytes(), claim.Node)),
        _stopped = report.Turns.Stopped,
        _notices = report.Notices.ConvertAll(RpcAlarm.Of),
        _failedEvents = report.FailedEvents.ConvertAll(static one => new RpcNodeCount(one.Node, one.Name, one.Count)),
        _backlogs = report.Backlogs.ConvertAll(static one => new RpcNodeCount(one.Node, one.Events, one.WaitingCount)),
    };

    public readonly AlarmReport ToReport() => new(
        [.. (Alarms ?? []).Select(static alarm => alarm.ToAlarm())],
        [.. (Unanswered ?? []).Select(static name => name.ToString())])
    {
        Turns = new([.. (_turns ?? []).Select(static turn => turn.ToClaim()).OfType<TurnClaim>()], [.. _stopped ?? []]),
        Notices = [.. (_notices ?? []).Select(static notice => notice.ToAlarm())],
        FailedEvents = [.. (_failedEvents ?? []).Select(static one => new FailedCount(one.Node, one.Name, one.Count))],
        Backlogs = [.. (_backlogs ?? []).Select(static one => new Backlog(one.Name, one.Count, one.Node))],
    };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Alarms = fields.Records(0, "Alarms"u8, Alarms);
        if (fields.Includes(_backlogs is { Count: > 0 }))
        {
            _backlogs = fields.Records(6, "Backlogs"u8, _backlogs ?? []);
        }

        // Without it, a client of 2.0 adds alarms about members itself.
        _ = fields.Flag(5, "CoversMembers"u8, true, isOptional: true);
        if (fields.Includes(_failedEvents is { Count: > 0 }))
        {
            _failedEvents = fields.Records(7, "FailedEvents"u8, _failedEvents ?? []);
        }

        if (fields.Includes(_notices is { Count: > 0 }))
        {
            _notices = fields.Records(4, "Notices"u8, _notices ?? []);
        }

        if (fields.Includes(_stopped is { Count: > 0 }))
        {
            _stopped = fields.Texts(2, "Stopped"u8, _stopped ?? []);
        }

        if (fields.Includes(_turns is { Count: > 0 }))
        {
            _turns = fields.Records(3, "Turns"u8, _turns ?? []);
        }

        Unanswered = fields.Texts(1, "Unanswered"u8, Unanswered);
    }
}

/// <summary>A <see cref="TurnClaim"/>, and the node that holds it.</summary>
internal record struct RpcTurn(byte[]? Claim, string Node) : IRecord
{
    /// <returns>Null if the bytes are damaged.</returns>
    public readonly TurnClaim? ToClaim() =>
        TurnClaim.Read(Claim) is { } claim ? claim with { Node = Node ?? "" } : null;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Claim = fields.Bytes(0, "Claim"u8, Claim);
        Node = fields.Text(1, "Node"u8, Node);
    }
}

/// <summary>An <see cref="Alarm"/>.</summary>
internal record struct RpcAlarm(
    string Kind, string Name, string Text, string Reason, IReadOnlyList<ByteString> Nodes, string Id, string Remedy)
    : IRecord
{
    // It stands in place of Name in the alarm of a queue, which is where release 2.0 reads it.
    private string? _queue;

    public static RpcAlarm Of(Alarm alarm)
    {
        RpcAlarm sent = new(
            alarm.Kind, alarm.Name, alarm.Text, alarm.Reason, alarm.Nodes.ConvertAll(ByteString.FromText), alarm.Id,
            alarm.Remedy);
        return alarm.IsOfQueue ? sent with { Name = "", _queue = alarm.Name } : sent;
    }

    public readonly Alarm ToAlarm() => new(
        Kind ?? "", _queue is { Length: > 0 } ? _queue : Name ?? "", Text ?? "", Reason ?? "",
        [.. (Nodes ?? []).Select(static name => name.ToString())], Id ?? "")
    {
        Remedy = Remedy ?? "",
    };

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Id = fields.Text(0, "ID"u8, Id);
        Kind = fields.Text(1, "Kind"u8, Kind);
        Name = fields.Text(2, "Name"u8, Name);
        Nodes = fields.Texts(3, "Nodes"u8, Nodes);
        if (fields.Includes(_queue is { Length: > 0 }))
        {
            _queue = fields.Text(7, "Queue"u8, _queue ?? "");
        }

        Reason = fields.Text(4, "Reason"u8, Reason);
        Remedy = fields.Text(6, "Remedy"u8, Remedy);
        Text = fields.Text(5, "Text"u8, Text);
    }
}
