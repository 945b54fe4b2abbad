using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Swim.Gossip.Tree;

/// <summary>The latest batches of a session that some member may lack. Gossip takes over from here.</summary>
internal sealed class UnstableBatches
{
    // More would flood the links that are losing packets because they are full. A member notices the loss of older
    // events from the later ones, and fetches them.
    private const int SizeMax = 16 * 1024;

    private readonly ByteBuffer _messages = new();
    private readonly Queue<int> _sizes = new();
    private uint _end;

    public bool IsEmpty => _sizes.Count == 0;

    /// <inheritdoc cref="Wire.Messages.TreeBatch.Messages"/>
    public ReadOnlySpan<byte> Messages => _messages.Written;

    public void Add(uint number, ReadOnlySpan<byte> messages)
    {
        while (_sizes.Count > 0 && _messages.Length + messages.Length > SizeMax)
        {
            _messages.Consume(_sizes.Dequeue());
        }

        _messages.Write(messages);
        _sizes.Enqueue(messages.Length);
        _end = number + 1;
    }

    public void DropBefore(uint stable)
    {
        int size = 0;
        while (_sizes.Count > Math.Max((long)_end - stable, 0))
        {
            size += _sizes.Dequeue();
        }

        _messages.Consume(size);
    }
}
