using System;
using System.Text;
using Serf.Cluster.Results.Output;
using Serf.Primitives.Text;

namespace Serf.Cli.Results;

/// <summary>Which states of a progress meter become rows. A state is text that a carriage return ends.</summary>
internal enum MeterStates
{
    /// <summary>For a file or a program, which must miss no text.</summary>
    All,

    /// <summary>For somebody who watches: one now and then, and the last.</summary>
    Some,
    Last,
}

/// <summary>
/// Turns the output of one node into rows that begin with its prefix and end without a colour. The node cannot move
/// the cursor, so it cannot change a prefix or another node's row.
/// </summary>
/// <param name="write">Receives a long row in several parts.</param>
internal sealed class OutputText(string prefix, Action<string> write, bool hasColours, MeterStates states)
{
    private const byte Escape = 0x1B;
    private const int MeterPauseMilliseconds = 2000;

    // Escaping multiplies the size of a text, so a long line is converted in parts.
    private const int PartSize = 4096;

    // Characters of the colour codes that continue in the next row.
    private const int ColoursSizeMax = 128;

    // Programs print these with colours and meters: erase the row, select the usual characters, hide and show the
    // cursor. On a new row they have nothing to do.
    private static readonly byte[][] _dropped =
    [
        [.. "\e[K"u8], [.. "\e[0K"u8], [.. "\e[2K"u8], [.. "\e(B"u8], [.. "\e[?25l"u8], [.. "\e[?25h"u8],
    ];

    private readonly StringBuilder _row = new();
    private string _colours = "";
    private Content _content;

    // Null unless the current line has had a state. Empty if its last state has been written.
    private string? _state;
    private long _nextStateAt;

    private enum Content
    {
        None,
        Spaces,
        Text,

        /// <summary>The beginning of the row has been written already.</summary>
        Written,
    }

    /// <summary>Some bytes were escaped or left out.</summary>
    public bool IsChanged { get; private set; }

    /// <summary>A whole output as lines without colours, and with the last state of each meter.</summary>
    public static string Plain(ReadOnlySpan<byte> output)
    {
        StringBuilder plain = new();
        OutputText text = new("", part => plain.Append(part), hasColours: false, MeterStates.Last);
        for (int end = output.IndexOf((byte)'\n'); end >= 0; end = output.IndexOf((byte)'\n'))
        {
            text.Add(output[..end]);
            text.EndLine();
            output = output[(end + 1)..];
        }

        text.Add(output);
        text.Flush();
        return plain.ToString().TrimEnd('\n');
    }

    /// <param name="bytes">The next part of a line, without a newline.</param>
    public void Add(ReadOnlySpan<byte> bytes)
    {
        for (int end = bytes.IndexOf((byte)'\r'); end >= 0; end = bytes.IndexOf((byte)'\r'))
        {
            Append(bytes[..end]);
            EndState();
            bytes = bytes[(end + 1)..];
        }

        Append(bytes);
    }

    /// <summary>A newline has come.</summary>
    public void EndLine()
    {
        bool isBlank = _content < Content.Text;
        string row = TakeRow();
        write(isBlank && _state is not null ? _state : row);
        (_state, _nextStateAt) = (null, 0);
    }

    /// <summary>Writes what is held back, although no newline has come.</summary>
    public void Flush()
    {
        if (_content != Content.None || _state is not null)
        {
            EndLine();
        }
    }

    /// <summary>Writes a row of our own about a gap, which may contain the end of a colour.</summary>
    public void WriteGap(string text)
    {
        Flush();
        _row.Clear();
        _colours = "";
        write(prefix + text + "\n");
    }

    /// <returns>The size of the colour code at the start; 0 if there is none.</returns>
    private static int ColourSizeOf(ReadOnlySpan<byte> bytes)
    {
        if (!bytes.StartsWith("\e["u8))
        {
            return 0;
        }

        ReadOnlySpan<byte> rest = bytes[2..Math.Min(bytes.Length, OutputLines.EscapeSizeMax)];
        int end = rest.IndexOfAnyExceptInRange((byte)'0', (byte)';');
        return end >= 0 && rest[end] == 'm' ? end + 3 : 0;
    }

    private static int DroppedSizeOf(ReadOnlySpan<byte> bytes)
    {
        foreach (byte[] code in _dropped)
        {
            if (bytes.StartsWith(code))
            {
                return code.Length;
            }
        }

        return 0;
    }

    private void EndState()
    {
        IsChanged = true;
        Content content = _content;
        string row = TakeRow();
        if (content < Content.Text)
        {
            return;
        }

        long now = Environment.TickCount64;
        if (content == Content.Written || states == MeterStates.All
            || (states == MeterStates.Some && now >= _nextStateAt))
        {
            write(row);
            (row, _nextStateAt) = ("", now + MeterPauseMilliseconds);
        }

        _state = row;
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            BeginRow();
            int size = bytes[0] == Escape ? AppendCode(bytes) : 0;
            bytes = bytes[(size > 0 ? size : AppendText(bytes))..];
            if (_row.Length > PartSize)
            {
                write(_row.ToString());
                _row.Clear();
                _content = Content.Written;
            }
        }
    }

    /// <returns>The number of bytes used; 0 if the code stays text.</returns>
    private int AppendCode(ReadOnlySpan<byte> bytes)
    {
        int size = ColourSizeOf(bytes);
        if (size > 0 && hasColours)
        {
            string code = ByteText.FromBytes(bytes[..size]);
            _row.Append(code);
            if (!bytes[2..(size - 1)].ContainsAnyExcept((byte)'0'))
            {
                _colours = "";
            }
            else
            {
                _colours = _colours.Length < ColoursSizeMax ? _colours + code : code;
            }
        }

        // For tmux and the console, "tput sgr0" ends with a shift-in character.
        size += size > 0 && bytes[size..].StartsWith((byte)0x0F) ? 1 : 0;
        size = size > 0 ? size : DroppedSizeOf(bytes);
        IsChanged |= size > 0;
        return size;
    }

    /// <returns>The number of bytes used: those before the next escape character, or a part of them.</returns>
    private int AppendText(ReadOnlySpan<byte> bytes)
    {
        bytes = bytes[..OutputLines.PartSizeOf(bytes, PartSize)];
        int next = bytes[1..].IndexOf(Escape);
        bytes = next < 0 ? bytes : bytes[..(next + 1)];
        string text = ByteText.FromBytes(bytes);
        string shown = VisibleText.Of(text, hasLines: true);
        IsChanged |= shown.Length != text.Length;
        _row.Append(shown);
        Content content = bytes.ContainsAnyExcept((byte)' ') ? Content.Text : Content.Spaces;
        _content = content > _content ? content : _content;
        return bytes.Length;
    }

    private void BeginRow()
    {
        if (_row.Length == 0 && _content != Content.Written)
        {
            _row.Append(prefix).Append(_colours);
        }
    }

    private string TakeRow()
    {
        BeginRow();
        string row = _row.Append(_colours.Length > 0 ? "\e[m\n" : "\n").ToString();
        _row.Clear();
        _content = Content.None;
        return row;
    }
}
