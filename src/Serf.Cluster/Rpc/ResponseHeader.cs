using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>
/// The header of every reply and record (<c>docs/protocol/rpc.md#headers</c>).
/// </summary>
/// <param name="Error">Empty on success.</param>
internal record struct ResponseHeader(string Error, ulong Sequence) : IRecord
{
    /// <summary>Only for a checked <c>event</c>, whose reply has no body. See <see cref="SendWarning"/>.</summary>
    public string? Warning { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Error = fields.Text(0, "Error"u8, Error);
        Sequence = fields.Number(1, "Seq"u8, Sequence);
        if (fields.Includes(Warning is not null))
        {
            Warning = fields.Text(2, "Warning"u8, Warning ?? "") is { Length: > 0 } text ? text : null;
        }
    }
}
