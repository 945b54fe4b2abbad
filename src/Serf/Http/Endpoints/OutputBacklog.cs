using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cluster.Results.Output;
using Serf.Formats.Json;
using Serf.Primitives;

namespace Serf.Http.Endpoints;

/// <summary>
/// The output and the results that wait for one HTTP client, in their order. Output becomes JSON only when the
/// client has room for it, because short lines grow fiftyfold.
/// </summary>
internal sealed class OutputBacklog : ILineSink
{
    // Bytes of all unfinished lines.
    private const int UnfinishedSizeMax = 1 << 20;

    // Bytes of output that are converted in one step.
    private const int StepSize = 1024;

    // Bytes of JSON after which the node does something else.
    private const int TurnSize = 64 * 1024;

    private readonly Queue<Item> _items = new();

    // The lines of the last step. A long one takes many turns.
    private readonly Queue<Item> _ready = new();
    private readonly OutputLines _lines;
    private readonly ByteBuffer _json = new();

    // Bytes of the first item that have been converted.
    private int _offset;

    public OutputBacklog() => _lines = new OutputLines(this, UnfinishedSizeMax);

    public bool IsEmpty => _items.Count == 0 && _ready.Count == 0;

    /// <inheritdoc cref="IOutputSink.Printed" path="/param"/>
    public void AddOutput(string node, long skipped, ReadOnlySpan<byte> bytes) =>
        _items.Enqueue(new Item(node, skipped, bytes.ToArray(), Line: null));

    /// <param name="line">JSON with its newline; may be empty.</param>
    /// <param name="endedNode">Its unfinished line comes first; null for none.</param>
    public void AddLine(string line, string? endedNode) => _items.Enqueue(new Item(endedNode, 0, [], line));

    /// <summary>Sends the next part, if the client has room.</summary>
    public void SendSome(HttpSession session)
    {
        while (session.HasRoom && _json.Length < TurnSize && !IsEmpty)
        {
            if (!_ready.TryPeek(out Item? next))
            {
                Divide(_items.Peek());
                continue;
            }

            string text = next.Line ?? next.Json!.Next(next.Output);
            _json.Advance(Encoding.UTF8.GetBytes(text, _json.GetSpan(Encoding.UTF8.GetByteCount(text))));
            if (next.Json is null or { IsDone: true })
            {
                _ready.Dequeue();
            }
        }

        session.Send(_json.Written);
        _json.Dispose();
    }

    void ILineSink.Line(string node, ReadOnlySpan<byte> line, bool isPartial) =>
        _ready.Enqueue(new Item(node, 0, line.ToArray(), Line: null, new OutputJson(node, isPartial)));

    void ILineSink.Skipped(string node, long size) =>
        _ready.Enqueue(new Item(node, 0, [], OutputJson.Skipped(node, size)));

    // Turns the next step of the first item into lines.
    private void Divide(Item item)
    {
        int size = Math.Min(item.Output.Length - _offset, StepSize);
        if (item.Line is null)
        {
            _lines.Add(item.Node!, _offset == 0 ? item.Skipped : 0, item.Output.AsSpan(_offset, size));
        }
        else
        {
            if (item.Node is not null)
            {
                _lines.End(item.Node);
            }

            _ready.Enqueue(item);
        }

        _offset += size;
        if (_offset == item.Output.Length)
        {
            _items.Dequeue();
            _offset = 0;
        }
    }

    private sealed record Item(string? Node, long Skipped, byte[] Output, string? Line, OutputJson? Json = null);
}
