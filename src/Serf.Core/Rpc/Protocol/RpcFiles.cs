using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Body of <c>upload</c>.</summary>
internal record struct UploadRequest(byte[]? Manifest) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Manifest = fields.Bytes(0, "Manifest"u8, Manifest);
}

/// <summary>Reply to <c>upload</c>.</summary>
/// <param name="Missing">A bit for each piece that the agent lacks; empty once the files are on its disk.</param>
internal record struct UploadReply(byte[]? Missing) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields) => Missing = fields.Bytes(0, "Missing"u8, Missing);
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
