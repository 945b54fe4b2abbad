using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;
using Serf.Wire.Messages;

namespace Serf.Rpc.Protocol;

/// <summary>Body of <c>upload</c>.</summary>
/// <param name="Manifest">Empty to ask only for the size of the store.</param>
/// <param name="FilterNodes">
/// With the tags, the target of the event that will follow, so that the agent can refuse it at once. Optional.
/// </param>
internal record struct UploadRequest(
    byte[]? Manifest, IReadOnlyList<ByteString>? FilterNodes = null, Tags? FilterTags = null) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        FilterNodes = fields.Texts(1, "FilterNodes"u8, FilterNodes ?? []);
        FilterTags = fields.Tags(2, "FilterTags"u8, FilterTags ?? Tags.Empty);
        Manifest = fields.Bytes(0, "Manifest"u8, Manifest);
    }
}

/// <summary>Reply to <c>upload</c>.</summary>
/// <param name="Missing">A bit for each piece that the agent lacks; empty once the files are on its disk.</param>
/// <param name="StoreSize">The agent's <c>file_store_size</c>.</param>
internal record struct UploadReply(byte[]? Missing, long StoreSize = 0) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Missing = fields.Bytes(0, "Missing"u8, Missing);
        StoreSize = fields.Number(1, "StoreSize"u8, StoreSize);
    }
}

/// <summary>Body of <c>upload-piece</c>.</summary>
internal record struct UploadPieceRequest(byte[]? Id, int Number, byte[]? Bytes) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Bytes = fields.Bytes(2, "Bytes"u8, Bytes);
        Id = fields.Bytes(0, "ID"u8, Id);
        Number = fields.Number(1, "Piece"u8, Number);
    }
}
