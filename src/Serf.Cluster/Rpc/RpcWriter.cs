using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>Writes headers and bodies (<c>docs/protocol/rpc.md#encoding</c>).</summary>
internal static class RpcWriter
{
    /// <summary>Adds a record in the modern forms of MessagePack.</summary>
    public static void Write<TRecord>(ByteBuffer output, scoped in TRecord record)
        where TRecord : struct, IRecord, allows ref struct
    {
        int size = FieldWriter.Write(record, MsgpackWriter.Measuring(modern: true)).Written;
        FieldWriter.Write(record, new MsgpackWriter(output.GetSpan(size), modern: true));
        output.Advance(size);
    }
}
