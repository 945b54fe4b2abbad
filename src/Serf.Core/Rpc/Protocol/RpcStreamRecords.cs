using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>
/// A record of <c>stream</c> (<c>docs/protocol/rpc.md#event-records</c>). Clients read it as
/// <see cref="ReceivedEvent"/>.
/// </summary>
/// <param name="id">The number by which a client answers a query.</param>
/// <param name="timeout">The time that a query has left; zero to leave it out.</param>
internal struct StreamRecord(SerfEvent serfEvent, ulong id, TimeSpan timeout = default) : IRecord
{
    // By the number of the event's kind.
    private static readonly ByteString[] _labels = Array.ConvertAll(
        Enum.GetValues<SerfEventKind>(), static kind => ByteString.FromText(kind.Label()));

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        UserEvent? user = serfEvent as UserEvent;
        if (user is not null)
        {
            fields.Flag(0, "Coalesce"u8, user.Coalesce);
        }

        fields.Text(1, "Event"u8, _labels[(int)serfEvent.Kind]);
        if (serfEvent is MemberEvent changed)
        {
            fields.Records(2, "Members"u8, new RpcMembers(changed.Members));
            return;
        }

        QueryEvent? query = serfEvent as QueryEvent;
        if (query is not null)
        {
            fields.Number(3, "ID"u8, id);
        }

        fields.Number(4, "LTime"u8, user?.LamportTime ?? query!.LamportTime);
        fields.Text(5, "Name"u8, user?.Name ?? query!.Name);
        fields.Bytes(6, "Payload"u8, user is null ? query!.Payload : user.Payload);
        if (timeout > TimeSpan.Zero)
        {
            fields.Duration(7, "Timeout"u8, timeout);
        }
    }
}

/// <summary>A record of <c>stream</c> that stands for one or more lost events.</summary>
internal readonly struct GapRecord : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => fields.Text(0, "Event"u8, RpcNames.Gap);
}

/// <summary>Any record of <c>stream</c>, as a client reads it. The fields of other kinds stay empty.</summary>
/// <param name="Kind">The label of a <see cref="SerfEventKind"/>, or <see cref="RpcNames.Gap"/>.</param>
/// <param name="Id">The number by which the client answers a query.</param>
/// <param name="Timeout">The time that a query has left; zero if the agent does not say.</param>
internal record struct ReceivedEvent(
    string Kind, IReadOnlyList<RpcMember> Members, ulong Id, ByteString Name, byte[]? Payload, TimeSpan Timeout,
    ulong LamportTime)
    : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Kind = fields.Text(1, "Event"u8, Kind);
        Id = fields.Number(3, "ID"u8, Id);
        LamportTime = fields.Number(4, "LTime"u8, LamportTime);
        Members = fields.Records(2, "Members"u8, Members);
        Name = fields.Text(5, "Name"u8, Name);
        Payload = fields.Bytes(6, "Payload"u8, Payload);
        Timeout = fields.Duration(7, "Timeout"u8, Timeout);
    }
}
