using System;
using System.Buffers;
using System.IO;
using System.Text;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Formats.Text;

/// <summary>Reads the text files of the agent and of the commands: settings, tags, keys, tokens.</summary>
internal static class TextFile
{
    /// <summary>
    /// Reads a file, a pipe or a device to its end, and applies <see cref="ToUtf8"/>.
    /// </summary>
    /// <param name="failure">Prefix of the message if the file cannot be read.</param>
    /// <param name="shown">Replaces the path in the message; null for the path itself.</param>
    /// <exception cref="SerfException">
    /// <c>FAULTopen PATH: permission denied</c>, or the file is larger than the limit.
    /// </exception>
    public static byte[] Read(
        string path, string failure, int sizeMax = Limits.ConfigFileSizeMax, string? shown = null) =>
        ToUtf8(ReadBytes(path, failure, sizeMax, shown));

    /// <summary>
    /// Drops a byte-order mark, and converts the UTF-16 or UTF-32 that it announces. Other bytes stay as they are, for
    /// <see cref="EncodingError"/> to judge.
    /// </summary>
    public static byte[] ToUtf8(byte[] bytes)
    {
        using StreamReader reader = new(new MemoryStream(bytes), Encoding.Latin1);
        _ = reader.Peek();
        return reader.CurrentEncoding is UnicodeEncoding or UTF32Encoding
            ? Encoding.UTF8.GetBytes(reader.ReadToEnd())
            : bytes[reader.CurrentEncoding.Preamble.Length..];
    }

    /// <summary>As <see cref="Read"/>, for a file that is not text.</summary>
    public static byte[] ReadBytes(
        string path, string failure, int sizeMax = Limits.ConfigFileSizeMax, string? shown = null)
    {
        int descriptor = path.Length == 0 ? -Libc.ErrorNotFound : Libc.OpenFile(path, 0);
        int error = Math.Max(-descriptor, 0);
        byte[] buffer = new byte[16 * 1024];
        int length = 0;
        int count = 1;

        // The length is unknown, because the file may be a pipe or a device.
        while (error == 0 && count > 0 && length <= sizeMax)
        {
            if (length == buffer.Length)
            {
                Array.Resize(ref buffer, buffer.Length * 2);
            }

            error = Libc.Read(descriptor, buffer.AsSpan(length), out count);
            length += count;
        }

        Descriptors.Close(ref descriptor);
        return error != 0 ? throw new SerfException($"{failure}open {shown ?? path}: {Errno.Text(error)}")
            : length > sizeMax ? throw new SerfException(
                $"Error reading '{path}': larger than {sizeMax} bytes")
            : buffer[..length];
    }

    /// <returns>Null for UTF-8, else <c>line 3 contains the byte 0xe9, which is not UTF-8</c>.</returns>
    public static string? EncodingError(ReadOnlySpan<byte> text)
    {
        int offset = 0;
        while (Rune.DecodeFromUtf8(text[offset..], out _, out int size) == OperationStatus.Done)
        {
            offset += size;
        }

        return offset == text.Length ? null
            : $"line {LineOf(text, offset)} contains the byte 0x{text[offset]:x2}, which is not UTF-8: "
                + "save the file as UTF-8";
    }

    /// <summary>The number of a line, starting at 1.</summary>
    public static int LineOf(ReadOnlySpan<byte> text, int offset) => text[..offset].Count((byte)'\n') + 1;

    /// <summary>
    /// Returns the key or token of a file. Whitespace around it is dropped, because editors and <c>echo</c>
    /// add some.
    /// </summary>
    /// <param name="content">The content from <see cref="Read"/>.</param>
    /// <param name="name">The name of the file in messages.</param>
    /// <exception cref="SerfException"><c>PATH: empty</c></exception>
    public static string Secret(ReadOnlySpan<byte> content, string name)
    {
        if (EncodingError(content) is { } error)
        {
            throw new SerfException($"{name}: {error}");
        }

        // Such a file is UTF-16 without a mark. As a token it would be accepted, and match nothing that is typed.
        if (content.TrimEnd((byte)0).Contains((byte)0))
        {
            throw new SerfException($"{name}: contains NUL bytes: save the file as UTF-8");
        }

        string text = Bare(ByteText.FromBytes(content));
        return text.Length > 0 ? text : throw new SerfException(name + ": empty");
    }

    /// <inheritdoc cref="KeyringText.Bare"/>
    public static string Bare(string text) => KeyringText.Bare(text);
}
