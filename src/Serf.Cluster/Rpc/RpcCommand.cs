using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>The next thing that a client gets for a command.</summary>
internal enum RpcResponseForm : byte
{
    /// <summary>A reply without a body.</summary>
    Plain,

    /// <summary>A reply with a body.</summary>
    Body,

    /// <summary>A reply without a body, and then records.</summary>
    Opening,

    /// <summary>A record.</summary>
    Record,
}

/// <summary>A command of the protocol, for the client and for the agent.</summary>
/// <param name="hasBody">Whether the request has a body.</param>
internal class RpcCommand(string name, RpcResponseForm response = RpcResponseForm.Plain, bool hasBody = false)
{
    public ByteString Name { get; } = ByteString.FromText(name);

    public RpcResponseForm Response => response;

    public bool HasBody => hasBody;

    /// <summary>The read-only token permits it: it sends nothing, changes nothing and shows no key.</summary>
    public bool IsReadOnly { get; init; }
}

/// <summary>A command whose request has the body <typeparamref name="TRequest"/>.</summary>
internal sealed class RpcCommand<TRequest>(string name, RpcResponseForm response = RpcResponseForm.Plain)
    : RpcCommand(name, response, hasBody: true)
    where TRequest : struct, IRecord;
