using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Health;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>alarms</c>.</summary>
internal record struct AlarmsReply(IReadOnlyList<RpcAlarm> Alarms, IReadOnlyList<ByteString> Unanswered) : IRecord
{
    public static AlarmsReply Of(AlarmReport report) => new(
        report.Alarms.ConvertAll(RpcAlarm.Of), report.Unanswered.ConvertAll(ByteString.FromText));

    public readonly AlarmReport ToReport() => new(
        [.. (Alarms ?? []).Select(static alarm => alarm.ToAlarm())],
        [.. (Unanswered ?? []).Select(static name => name.ToString())]);

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Alarms = fields.Records(0, "Alarms"u8, Alarms);
        Unanswered = fields.Texts(1, "Unanswered"u8, Unanswered);
    }
}

/// <summary>An <see cref="Alarm"/>.</summary>
internal record struct RpcAlarm(
    string Kind, string Name, string Text, string Reason, IReadOnlyList<ByteString> Nodes, string Id) : IRecord
{
    public static RpcAlarm Of(Alarm alarm) =>
        new(alarm.Kind, alarm.Name, alarm.Text, alarm.Reason, alarm.Nodes.ConvertAll(ByteString.FromText), alarm.Id);

    public readonly Alarm ToAlarm() => new(
        Kind ?? "", Name ?? "", Text ?? "", Reason ?? "", [.. (Nodes ?? []).Select(static name => name.ToString())],
        Id ?? "");

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Id = fields.Text(0, "ID"u8, Id);
        Kind = fields.Text(1, "Kind"u8, Kind);
        Name = fields.Text(2, "Name"u8, Name);
        Nodes = fields.Texts(3, "Nodes"u8, Nodes);
        Reason = fields.Text(4, "Reason"u8, Reason);
        Text = fields.Text(5, "Text"u8, Text);
    }
}
