namespace Serf.Http;

/// <summary>Who has sent a request (<c>docs/http.md#access</c>), from the fewest rights to the most.</summary>
internal enum HttpCaller : byte
{
    /// <summary>It has no token, and the agent has <c>rpc_auth</c>.</summary>
    LockedOut,

    /// <summary>It has no token, and may be on another host.</summary>
    Remote,

    /// <summary>It has no token, and is any user of this host.</summary>
    Local,

    /// <summary>It has the read-only token.</summary>
    Reader,

    /// <summary>It has no token, but could use the RPC port without one.</summary>
    RpcUser,

    /// <summary>It has the token for full access.</summary>
    TokenHolder,
}
