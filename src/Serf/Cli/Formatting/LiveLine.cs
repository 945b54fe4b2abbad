using System;
using System.IO;
using System.Text;
using System.Threading;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;

namespace Serf.Cli.Formatting;

/// <summary>The last row of a terminal, which says what a command waits for. Other text appears above it.</summary>
internal sealed class LiveLine(TextWriter terminal)
{
    private const string Erase = "\r\x1b[K";

    // Only one row can be erased, and the terminal may add ^C to it.
    private const int Margin = 3;

    // The handler of a signal prints too.
    private readonly Lock _lock = new();
    private string _text = "";
    private bool _isShown;
    private bool _isWithinRow;

    /// <param name="writer">It leads to the same terminal.</param>
    /// <returns>A writer that prints above this line.</returns>
    public TextWriter Above(TextWriter writer) => new AboveWriter(this, writer);

    /// <param name="text">Empty for none.</param>
    public void Show(string text)
    {
        lock (_lock)
        {
            Hide();
            _text = VisibleText.Of(text);
            Draw();
        }
    }

    private void Hide()
    {
        if (_isShown)
        {
            terminal.Write(Erase);
            _isShown = false;
        }
    }

    private void Draw()
    {
        if (_text.Length > 0 && !_isWithinRow)
        {
            terminal.Write(ScreenText.Cut(_text, Terminal.Size.Columns - Margin));
            _isShown = true;
        }
    }

    private void Print(TextWriter writer, string text)
    {
        lock (_lock)
        {
            Hide();
            writer.Write(text);
            _isWithinRow = !text.EndsWith('\n') && !text.EndsWith(Erase, StringComparison.Ordinal);
            Draw();
        }
    }

    private sealed class AboveWriter(LiveLine line, TextWriter writer) : TextWriter
    {
        public override Encoding Encoding => writer.Encoding;

        public override void Flush() => writer.Flush();

        public override void Write(char value) => Write(value.ToString());

        public override void Write(char[] buffer, int index, int count) => Write(new string(buffer, index, count));

        public override void Write(string? value)
        {
            if (!string.IsNullOrEmpty(value))
            {
                line.Print(writer, value);
            }
        }
    }
}
