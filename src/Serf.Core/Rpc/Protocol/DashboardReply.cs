using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>dashboard</c>.</summary>
/// <param name="Address">The setting <c>http_addr</c>; empty if the agent has no HTTP port.</param>
/// <param name="Token">Empty if the port takes the tokens of the RPC port.</param>
internal record struct DashboardReply(string Address, string Token) : IRecord
{
    public static DashboardReply None => new("", "");

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Address = fields.Text(0, "Address"u8, Address);
        Token = fields.Text(1, "Token"u8, Token);
    }
}
