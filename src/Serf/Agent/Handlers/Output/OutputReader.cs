using System;
using Serf.Cluster;
using Serf.Cluster.Results.Output;
using Serf.Host;
using Serf.Primitives;

namespace Serf.Agent.Handlers.Output;

/// <summary>Lets the node read output, which belongs to the handler thread.</summary>
internal sealed class OutputReader(HandlerRunner handlers, NodeLoop loop) : IOutputStore
{
    public void Read(EventId id, long offset, int sizeMax, Action<OutputPiece, Instant> found) => handlers.Do(_ =>
    {
        ByteBuffer bytes = new();
        OutputPiece piece = handlers.Loop.Outputs.Read(id, offset, sizeMax, bytes);
        loop.Post(now =>
        {
            found(piece, now);
            bytes.Dispose();
        });
    });
}
