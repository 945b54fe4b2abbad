using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>
/// A record of <c>stream</c> (<c>docs/protocol/rpc.md#event-records</c>). Clients read it as
/// <see cref="ReceivedEvent"/>.
/// </summary>
/// <param name="id">The number by which a client answers a query.</param>
/// <param name="timeout">The time that a query has left; zero to leave it out.</param>
/// <param name="position">Where a stream can be resumed after this record; null to leave it out.</param>
/// <param name="isLate">The event was read from the store, because the client is behind.</param>
internal struct StreamRecord(
    SerfEvent serfEvent, ulong id, TimeSpan timeout = default, byte[]? position = null, bool isLate = false) : IRecord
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
        fields.Flag(9, "Late"u8, isLate, isOptional: true);
        fields.Text(5, "Name"u8, user?.Name ?? query!.Name);
        fields.Bytes(6, "Payload"u8, user is null ? query!.Payload : user.Payload);
        if (position is not null)
        {
            fields.Bytes(8, "Position"u8, position);
        }

        if (timeout > TimeSpan.Zero)
        {
            fields.Duration(7, "Timeout"u8, timeout);
        }
    }
}

/// <summary>A record of <c>stream</c> without an event.</summary>
/// <param name="isGap">It stands for one or more lost events. Otherwise it only has a position.</param>
/// <param name="position">Where a stream can be resumed after this record; null to leave it out.</param>
internal readonly struct MarkRecord(bool isGap, byte[]? position = null) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        fields.Text(0, "Event"u8, isGap ? RpcNames.Gap : RpcNames.Position);
        if (position is not null)
        {
            fields.Bytes(1, "Position"u8, position);
        }
    }
}

/// <summary>Any record of <c>stream</c>, as a client reads it. The fields of other kinds stay empty.</summary>
/// <param name="Kind">The label of a <see cref="SerfEventKind"/>, or that of a <see cref="MarkRecord"/>.</param>
/// <param name="Id">The number by which the client answers a query.</param>
/// <param name="Timeout">The time that a query has left; zero if the agent does not say.</param>
internal record struct ReceivedEvent(
    string Kind, IReadOnlyList<RpcMember> Members, ulong Id, ByteString Name, byte[]? Payload, TimeSpan Timeout,
    ulong LamportTime, byte[]? Position = null, bool IsLate = false)
    : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Kind = fields.Text(1, "Event"u8, Kind);
        Id = fields.Number(3, "ID"u8, Id);
        LamportTime = fields.Number(4, "LTime"u8, LamportTime);
        IsLate = fields.Flag(9, "Late"u8, IsLate, isOptional: true);
        Members = fields.Records(2, "Members"u8, Members);
        Name = fields.Text(5, "Name"u8, Name);
        Payload = fields.Bytes(6, "Payload"u8, Payload);
        Position = fields.Includes(Position is not null) ? fields.Bytes(8, "Position"u8, Position) : null;
        Timeout = fields.Duration(7, "Timeout"u8, Timeout);
    }
}
