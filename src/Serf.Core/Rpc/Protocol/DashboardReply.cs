using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>dashboard</c>.</summary>
/// <param name="Address">The setting <c>http_addr</c>; empty if the agent has no HTTP port.</param>
/// <param name="Token">Empty if the port takes the tokens of the RPC port.</param>
internal record struct DashboardReply(string Address, string Token) : IRecord
{
    public static DashboardReply None => new("", "");

    /// <summary>A reload has found another <c>http_addr</c>, which takes effect at the next start.</summary>
    public bool NeedsRestart { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Address = fields.Text(0, "Address"u8, Address);
        NeedsRestart = fields.Flag(2, "Restart"u8, NeedsRestart, isOptional: true);
        Token = fields.Text(1, "Token"u8, Token);
    }
}
