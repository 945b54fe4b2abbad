using System;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Files;

/// <summary>Reads the text files of the agent and of the commands: settings, tags, keys, tokens.</summary>
internal static class TextFile
{
    /// <summary>
    /// Reads a file, a pipe or a device to its end. Byte-order marks are dropped and UTF-16 becomes UTF-8.
    /// Other encodings are left as they are, for <see cref="EncodingError"/> to find.
    /// </summary>
    /// <param name="failure">Prefix of the message if the file cannot be read.</param>
    /// <param name="shown">Replaces the path in the message; null for the path itself.</param>
    /// <exception cref="SerfException">
    /// <c>FAULTopen PATH: permission denied</c>, or the file is larger than the limit.
    /// </exception>
    public static byte[] Read(
        string path, string failure, int sizeMax = Limits.ConfigFileSizeMax, string? shown = null) =>
        TextDecoder.Decode(ReadBytes(path, failure, sizeMax, shown)).ToArray();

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
        int offset = TextDecoder.ErrorIn(text);
        return offset < 0 ? null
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

        string text = Bare(ByteText.FromBytes(content));
        return text.Length > 0 ? text : throw new SerfException(name + ": empty");
    }

    /// <inheritdoc cref="KeyringText.Bare"/>
    public static string Bare(string text) => KeyringText.Bare(text);
}
