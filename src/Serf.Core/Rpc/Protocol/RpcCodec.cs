using System;
using System.Collections.Generic;
using Serf.Cluster.Keys;
using Serf.Coordinates;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Rpc.Protocol;

/// <summary>Reads the bodies that need more than their fields (<c>docs/protocol/rpc.md#encoding</c>).</summary>
internal static class RpcCodec
{
    /// <param name="coordinate">Null if the agent does not know it.</param>
    public static ReadStatus ReadCoordinate(ReadOnlySpan<byte> source, out Coordinate? coordinate)
    {
        Span<double> vector = stackalloc double[Limits.CoordinateDimensionCountMax];
        ReadStatus status = FieldReader.Read(source, out CoordinateReply reply, out _, vector);
        CoordinateMessage read = reply.Coordinate;
        coordinate = status == ReadStatus.Ok && reply.IsKnown
            ? new Coordinate(read.Vector, read.Error, read.Adjustment, read.Height)
            : null;
        return status;
    }

    public static ReadStatus ReadKeys(ReadOnlySpan<byte> source, out KeyReport report)
    {
        ReadStatus status = FieldReader.Read(source, out KeyReply reply, out _);
        report = new KeyReport
        {
            NodeCount = reply.NodeCount,
            ErrorCount = reply.ErrorCount,
            ResponseCount = reply.ResponseCount,
        };
        foreach ((ByteString node, ByteString message) in (reply.Messages ?? Tags.Empty).Entries)
        {
            report.Messages[node] = message;
        }

        ListReader<StatusTimeElement> keys = new(reply.Keys);
        while (keys.TryNext(out StatusTimeElement key))
        {
            report.Count(ByteText.FromBytes(key.Name), (int)key.Time);
        }

        return status;
    }

    /// <summary>Reads a <see cref="StatsReply"/>. Its sections keep the order they came in.</summary>
    public static ReadStatus ReadStats(
        ReadOnlySpan<byte> source, out List<KeyValuePair<string, Tags>> sections)
    {
        sections = [];
        MsgpackReader reader = new(source);
        ReadStatus status = reader.ReadMapHeader(Limits.RpcListCountMax, out int count);
        while (status == ReadStatus.Ok && sections.Count < count)
        {
            status = reader.ReadKey(Limits.RpcRequestSizeMax, out ReadOnlySpan<byte> name);
            if (status == ReadStatus.Ok)
            {
                status = TagsCodec.ReadMap(ref reader, out Tags entries, Limits.RpcListCountMax);
                sections.Add(new(ByteText.FromBytes(name), entries));
            }
        }

        return status;
    }
}
