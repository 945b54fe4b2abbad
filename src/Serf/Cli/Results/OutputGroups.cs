using System;
using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cluster.Results.Output;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>
/// Collects the output of many nodes, to print each distinct one once. Nodes share their bytes, in pieces, for as long
/// as these are equal.
/// </summary>
internal sealed class OutputGroups(CliContext context, Action<string> write) : ILineSink
{
    // Bytes of memory for all pieces, and for each in addition to its bytes.
    private const int SizeMax = 64 << 20;
    private const int PieceOverhead = 160;
    private const int PieceSizeMax = 4096;

    // The key of a piece begins with the number of the piece before, and the size of the gap between them.
    private const int HeaderSize = sizeof(int) + sizeof(long);

    // A terminal shows this many names above an output.
    private const int NameCountMax = 30;

    private readonly SortedDictionary<string, Source> _sources = new(StringComparer.Ordinal);
    private readonly Dictionary<ByteString, Piece> _pieces = new(ByteString.Comparer);
    private readonly HashSet<string> _printers = [];
    private long _size;

    // That of the group that is being printed.
    private OutputText? _text;

    /// <summary>The nodes that have had any output.</summary>
    public IReadOnlySet<string> Printers => _printers;

    /// <summary>The nodes whose output was not printed byte for byte.</summary>
    public HashSet<string> Changed { get; } = [];

    /// <inheritdoc cref="OutputLines.Add"/>
    public void Add(string node, long skipped, ReadOnlySpan<byte> bytes)
    {
        if (!_sources.TryGetValue(node, out Source? source))
        {
            _sources.Add(node, source = new Source());
            _printers.Add(node);
        }

        if (skipped != 0)
        {
            Store(source, source.Rest.Length);
            source.Skipped = skipped;
        }

        if (skipped != 0 && bytes.IsEmpty)
        {
            Store(source, 0);
        }

        // Where a piece ends must not depend on how the bytes have arrived.
        while (!bytes.IsEmpty)
        {
            if (source.Rest.Length == PieceSizeMax)
            {
                int end = source.Rest.Written.LastIndexOf((byte)'\n') + 1;
                Store(source, end > 0 ? end : PieceSizeMax);
            }

            int size = Math.Min(bytes.Length, PieceSizeMax - source.Rest.Length);
            source.Rest.Write(bytes[..size]);
            bytes = bytes[size..];
        }

        if (_size > SizeMax)
        {
            PrintStored();
        }
    }

    /// <summary>Prints the outputs so far, that of most nodes first, and forgets them.</summary>
    public void Print()
    {
        foreach (Source source in _sources.Values)
        {
            // A missing last newline would make two groups that look alike.
            if (source.Rest.Written is [.., not (byte)'\n'])
            {
                source.Rest.WriteByte((byte)'\n');
            }

            Store(source, source.Rest.Length);
            source.Rest.Dispose();
        }

        PrintStored();
        _sources.Clear();
    }

    void ILineSink.Line(string node, ReadOnlySpan<byte> line, bool isPartial)
    {
        _text!.Add(line);
        if (!isPartial)
        {
            _text.EndLine();
        }
    }

    void ILineSink.Skipped(string node, long size) => _text!.WriteGap(LostOutput.Marker(size));

    private void Store(Source source, int size)
    {
        if (size == 0 && source.Skipped == 0)
        {
            return;
        }

        byte[] key = new byte[HeaderSize + size];
        _ = BitConverter.TryWriteBytes(key, source.Last?.Number ?? 0);
        _ = BitConverter.TryWriteBytes(key.AsSpan(sizeof(int)), source.Skipped);
        source.Rest.Written[..size].CopyTo(key.AsSpan(HeaderSize));
        source.Rest.Consume(size);
        if (!_pieces.TryGetValue(new ByteString(key), out Piece? piece))
        {
            _pieces.Add(new ByteString(key), piece = new Piece(_pieces.Count + 1, source.Last, key));
            _size += PieceOverhead + key.Length;
        }

        (source.Last, source.Skipped) = (piece, 0);
    }

    private void PrintStored()
    {
        List<Piece> ends = [];
        foreach ((string node, Source source) in _sources)
        {
            if (source.Last is { } last)
            {
                ends.AddRange(last.Nodes is null ? [last] : []);
                (last.Nodes ??= []).Add(node);
                source.Last = null;
            }
        }

        ends.Sort(static (one, other) => one.Nodes!.Count != other.Nodes!.Count
            ? other.Nodes.Count - one.Nodes.Count
            : string.CompareOrdinal(one.Nodes[0], other.Nodes[0]));
        ends.ForEach(Print);
        _pieces.Clear();
        _size = 0;
    }

    private void Print(Piece last)
    {
        List<string> nodes = last.Nodes!;
        string names = NameList.Of(nodes, context.IsTerminal ? NameCountMax : int.MaxValue);
        write(VisibleText.Of(names) + (nodes.Count > 1 ? $" ({nodes.Count} nodes)\n" : "\n"));
        List<Piece> pieces = [];
        for (Piece? piece = last; piece is not null; piece = piece.Previous)
        {
            pieces.Add(piece);
        }

        // No other node comes between, so the parts of a long line make one row.
        MeterStates states = context.IsTerminal ? MeterStates.Last : MeterStates.All;
        _text = new OutputText("  | ", write, ScreenText.HasColours(context), states);
        OutputLines lines = new(this, PieceSizeMax);
        for (int index = pieces.Count - 1; index >= 0; index--)
        {
            ReadOnlySpan<byte> key = pieces[index].Key;
            lines.Add("", BitConverter.ToInt64(key[sizeof(int)..]), key[HeaderSize..]);
        }

        lines.EndAll();
        _text.Flush();
        if (_text.IsChanged)
        {
            nodes.ForEach(node => Changed.Add(node));
        }
    }

    private sealed class Source
    {
        public Piece? Last { get; set; }

        /// <summary>The gap after the last piece.</summary>
        public long Skipped { get; set; }

        /// <summary>The bytes after that gap.</summary>
        public ByteBuffer Rest { get; } = new();
    }

    private sealed class Piece(int number, Piece? previous, byte[] key)
    {
        public int Number => number;

        public Piece? Previous => previous;

        public byte[] Key => key;

        /// <summary>The nodes whose output ends here; null for none.</summary>
        public List<string>? Nodes { get; set; }
    }
}
