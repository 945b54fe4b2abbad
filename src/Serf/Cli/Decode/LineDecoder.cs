using System;
using Serf.Primitives;

namespace Serf.Cli.Decode;

/// <summary>Decodes one packet or stream.</summary>
internal delegate DecodedLine Dissect(ReadOnlySpan<byte> bytes);

/// <summary>
/// Decodes and prints each line, and rejoins wrapped packets. A line that does not decode alone but may be
/// part of a packet is buffered until the following lines show whether it is.
/// </summary>
internal sealed class LineDecoder(Dissect dissect, DecodePrinter printer, int sizeMax) : IDisposable
{
    private readonly ByteBuffer _kept = new();
    private int _partSize;

    /// <param name="error">Why the line could not be read as hexadecimal digits, or null.</param>
    /// <param name="mayGoOn">Whether the line may continue. All parts but the last have the same
    /// size.</param>
    public void HandleLine(ReadOnlySpan<byte> line, string? error, bool mayGoOn)
    {
        DecodedLine? decoded = error is null ? dissect(line) : null;
        bool isRead = decoded is { Error: null };
        if (mayGoOn && !isRead && _kept.Length + line.Length <= sizeMax)
        {
            _partSize = line.Length;
            _kept.Write(line);
            return;
        }

        if (error is null && !mayGoOn && _kept.Length > 0 && !isRead && TryComplete(line))
        {
            return;
        }

        Finish();
        if (decoded is null)
        {
            decoded = new DecodedLine(line.Length);
            decoded.Fail(error!);
        }

        printer.Print(decoded);
    }

    /// <summary>Prints the buffered lines once no later line can complete them.</summary>
    public void Finish()
    {
        bool isPrinted = _kept.Length > _partSize && TryPrint(_kept.Written);
        for (int start = 0; !isPrinted && start < _kept.Length; start += _partSize)
        {
            printer.Print(dissect(_kept.Written.Slice(start, _partSize)));
        }

        _kept.Clear();
    }

    public void Dispose() => _kept.Dispose();

    private bool TryComplete(ReadOnlySpan<byte> line)
    {
        int size = _kept.Length;
        if (line.IsEmpty || size + line.Length > sizeMax)
        {
            return false;
        }

        _kept.Write(line);
        bool isComplete = TryPrint(_kept.Written);
        _kept.Truncate(isComplete ? 0 : size);
        return isComplete;
    }

    private bool TryPrint(ReadOnlySpan<byte> bytes)
    {
        DecodedLine decoded = dissect(bytes);
        if (decoded.Error is null)
        {
            printer.Print(decoded);
        }

        return decoded.Error is null;
    }
}
