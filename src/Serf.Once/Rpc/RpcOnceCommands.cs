using Serf.Cluster.Rpc;

namespace Serf.Once.Rpc;

/// <summary>The commands of <c>serf once</c> (<c>docs/protocol/rpc.md#commands</c>).</summary>
internal static class RpcOnceCommands
{
    public static readonly RpcCommand<OnceRequest> Once = new("once", RpcResponseForm.Body);
    public static readonly RpcCommand<OnceRunRequest> OnceRun = new("once-run");
    public static readonly RpcCommand<OnceForgetRequest> OnceForget = new("once-forget", RpcResponseForm.Body);
    public static readonly RpcCommand ResetVoters = new("reset-voters", RpcResponseForm.Body);
}
