using System;
using System.Collections.Generic;
using System.Text;
using Serf.Cli.Formatting;
using Serf.Primitives.Text;

namespace Serf.Cli.Top;

/// <summary>The visible part of a <see cref="TopLayout"/>, and the keys that scroll and filter it.</summary>
internal sealed class TopScreen(bool hasColours)
{
    private const string Escape = "\x1b";

    // Wide enough for an address and port.
    private const int FieldWidthMin = 21;

    private string _filter = "";
    private bool _isTyping;
    private bool _showsOldVersions;

    // The first visible row below the summary, and the number of visible rows.
    private int _top;
    private int _height = 1;

    /// <param name="keys">Raw input from the terminal.</param>
    /// <returns>False if the user wants to quit.</returns>
    public bool Press(string keys)
    {
        for (int start = 0, end; start < keys.Length; start = end)
        {
            end = EndOfKey(keys, start);
            string key = keys[start..end];
            if (key == "\x03" || (!_isTyping && key is "q" or "Q"))
            {
                return false;
            }

            if (!_isTyping && key == "v")
            {
                _showsOldVersions = !_showsOldVersions;
            }
            else if (!TryType(key))
            {
                Scroll(key.Length > 2 && key[0] == Escape[0] ? Escape + key[2..] : key);
            }
        }

        return true;
    }

    /// <param name="error">Why the state is stale; null if it is current.</param>
    /// <param name="now">Milliseconds since 1970.</param>
    /// <returns>As many rows as the terminal has, with their colours.</returns>
    public List<string> Draw(TopState state, string? error, long now, int rowCount, int columnCount)
    {
        List<ScreenRow> all = TopLayout.Draw(
            state, now, _filter, Math.Max(columnCount / 3, FieldWidthMin), showsOldVersions: _showsOldVersions,
            lineWidth: columnCount - 1);
        List<ScreenRow> body = all.Count > 1 ? all[2..] : [new("No matching rows.")];
        _height = Math.Max(rowCount - 3, 1);
        _top = Math.Clamp(_top, 0, Math.Max(body.Count - _height, 0));
        int end = Math.Min(_top + _height, body.Count);
        List<ScreenRow> rows =
        [
            error is not null && all[0].Colour == Colour.Good ? all[0] with { Colour = Colour.Warning } : all[0],
            error is null
                ? new("")
                : new("The agent is not responding, retrying: " + VisibleText.Of(error), Colour.Bad),
            .. body[_top..end],
        ];
        while (rows.Count < rowCount - 1)
        {
            rows.Add(new(""));
        }

        string place = body.Count > _height ? $"rows {_top + 1}-{end} of {body.Count}  ↑↓ scroll  " : "";
        string filter = VisibleText.Of(_filter);
        string versions = state.Kept.Count == 0 ? "" : $"v {(_showsOldVersions ? "hide" : "show")} old versions  ";
        rows.Add(_isTyping ? new($"/{filter}_  Enter apply  Esc clear", Colour.Heading)
            : filter.Length > 0 ? new($"{place}/{filter}  Esc clear  q quit", Colour.Heading)
            : new($"{place}/ filter  {versions}q quit", Colour.Faint));

        // The last column stays free: the code that erases the rest of a row would erase it, too.
        return rows[..Math.Min(rowCount, rows.Count)].ConvertAll(row =>
            ScreenText.Paint(ScreenText.Cut(row.Text, columnCount - 1), hasColours ? row.Colour : default));
    }

    // Keys without a character send an escape, "[" or "O", perhaps numbers, and one more character.
    private static int EndOfKey(string keys, int start)
    {
        if (keys[start] != Escape[0] || start + 1 == keys.Length || keys[start + 1] is not ('[' or 'O'))
        {
            return start + 1;
        }

        int end = start + 2;
        while (end < keys.Length && keys[end] < '@')
        {
            end++;
        }

        return Math.Min(end + 1, keys.Length);
    }

    private bool TryType(string key)
    {
        if (key == Escape || (key == "/" && !_isTyping))
        {
            _isTyping = key == "/";
            _filter = "";
        }
        else if (!_isTyping || key.Length > 1)
        {
            return false;
        }
        else if (key is "\r" or "\n")
        {
            _isTyping = false;
        }
        else if (key is "\x7f" or "\b")
        {
            _ = Rune.DecodeLastFromUtf16(_filter, out _, out int size);
            _filter = _filter[..^size];
        }
        else if (key[0] >= ' ')
        {
            _filter += key;
        }

        _top = 0;
        return true;
    }

    private void Scroll(string key) => _top = Math.Max(0, key switch
    {
        "k" or Escape + "A" => _top - 1,
        "j" or Escape + "B" => _top + 1,
        "b" or Escape + "5~" => _top - _height,
        " " or Escape + "6~" => _top + _height,
        "g" or Escape + "H" or Escape + "1~" or Escape + "7~" => 0,
        "G" or Escape + "F" or Escape + "4~" or Escape + "8~" => int.MaxValue / 2,
        _ => _top,
    });
}
