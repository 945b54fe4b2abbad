using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>reload</c>.</summary>
/// <param name="Result"><see cref="Ok"/>, <see cref="Partial"/> or <see cref="Failed"/>.</param>
/// <param name="Errors">What has not taken effect, and why.</param>
internal record struct ReloadReply(
    string Result, IReadOnlyList<ByteString> Errors, IReadOnlyList<ByteString> Warnings) : IRecord
{
    /// <summary>The whole configuration is in effect.</summary>
    public const string Ok = "ok";

    /// <summary>Some settings are not in effect.</summary>
    public const string Partial = "partial";

    /// <summary>Nothing has changed.</summary>
    public const string Failed = "failed";

    public static ReloadReply Of(string result, List<string> errors, List<string> warnings) =>
        new(result, errors.ConvertAll(ByteString.FromText), warnings.ConvertAll(ByteString.FromText));

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        IReadOnlyList<ByteString>? errors = Errors ?? [];
        IReadOnlyList<ByteString>? warnings = Warnings ?? [];
        fields.Texts(1, "Errors"u8, ref errors);
        Result = fields.Text(0, "Result"u8, Result);
        fields.Texts(2, "Warnings"u8, ref warnings);
        Errors = errors ?? [];
        Warnings = warnings ?? [];
    }
}
