using Serf.Cluster.Rpc;

namespace Serf.Deploys.Rpc;

/// <summary>The commands for kept events and turns (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal static class RpcDeployCommands
{
    public static readonly RpcCommand Kept = new("kept", RpcResponseForm.Body) { IsReadOnly = true };
    public static readonly RpcCommand<ClaimRequest> Claim = new("claim");
}
