using System.IO;
using System.Text;

namespace Serf.Cli.Decode;

/// <summary>An output format for readings. It buffers text and writes it in large chunks.</summary>
internal abstract class DecodePrinter(TextWriter writer)
{
    private const int PieceSize = 64 * 1024;

    protected StringBuilder Text { get; } = new();

    /// <summary>Prints one more packet or stream.</summary>
    public abstract void Print(DecodedLine decoded);

    /// <exception cref="IOException">The write failed.</exception>
    public void Flush()
    {
        Write();
        writer.Flush();
    }

    /// <summary>Flushes the buffer if it is large enough.</summary>
    protected void WriteLong()
    {
        if (Text.Length >= PieceSize)
        {
            Write();
        }
    }

    private void Write()
    {
        writer.Write(Text.ToString());
        Text.Clear();
    }
}
