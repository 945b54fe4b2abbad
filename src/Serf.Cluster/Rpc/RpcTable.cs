using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Cluster.Rpc;

/// <summary>Decodes the body of a request, and runs its command.</summary>
/// <param name="owner">The object whose table has the command.</param>
internal delegate ReadStatus RpcWork(object owner, ReadOnlySpan<byte> body);

/// <summary>Commands by their names, each with its work.</summary>
internal abstract class RpcTable() : Dictionary<ByteString, (RpcCommand Command, RpcWork Run)>(ByteString.Comparer);

/// <summary>The commands that a <typeparamref name="TOwner"/> runs.</summary>
internal sealed class RpcTable<TOwner> : RpcTable
    where TOwner : class
{
    public void Add(RpcCommand command, Action<TOwner> run) => Add(
        command.Name,
        (command, (owner, _) =>
        {
            run((TOwner)owner);
            return ReadStatus.Ok;
        }));

    public void Add<TRequest>(RpcCommand<TRequest> command, Action<TOwner, TRequest> run)
        where TRequest : struct, IRecord => Add(
        command.Name,
        (command, (owner, body) =>
        {
            ReadStatus status = WireCodec.Read(body, out TRequest request);
            if (status == ReadStatus.Ok)
            {
                run((TOwner)owner, request);
            }

            return status;
        }));
}
