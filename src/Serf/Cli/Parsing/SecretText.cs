using System;
using System.IO;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Cli.Parsing;

/// <summary>Reads keys and tokens from files or stdin, which keeps them out of the process list.</summary>
internal static class SecretText
{
    /// <summary>A key or token that a command reads from a file or from stdin.</summary>
    private const int CommandSecretSizeMax = 64 * 1024;

    private const string StandardInput = "-";

    private static readonly string[] _namesOfInput = ["fd:0", "/dev/stdin", "/dev/fd/0", "/proc/self/fd/0"];

    /// <summary>Whether a key or a token is read from stdin. That must never travel to the nodes.</summary>
    /// <param name="flagWords">All flags of the command line, and their values.</param>
    /// <exception cref="CommandException">It is, and <paramref name="sendsAll"/> is set.</exception>
    public static bool TakesStdin(CliContext context, ReadOnlySpan<string> flagWords, bool sendsAll)
    {
        string?[] sources = [.. flagWords, context.Environment("SERF_SIGN"), context.Environment("SERF_RPC_AUTH_FILE")];
        bool isTaken = Array.Exists(
            sources, static word => Array.IndexOf(_namesOfInput, word?[(word.IndexOf('=') + 1)..]) >= 0);
        return isTaken && sendsAll
            ? throw new CommandException("Error: -stdin cannot be used while another flag reads stdin")
            : isTaken;
    }
    private const char FileMark = '@';

    /// <summary>
    /// Reads stdin for <c>-</c>, and a file for <c>@PATH</c>. Any other value is the key itself: base64 has
    /// neither character. Whitespace around the key is dropped.
    /// </summary>
    /// <exception cref="SerfException">The key cannot be read.</exception>
    public static string Resolve(string value, CliContext context) => value switch
    {
        StandardInput => Read(context.Input, "standard input"),
        [FileMark, .. string path] => ReadFile("encryption key", path, context.Error),
        _ => TextFile.Bare(value),
    };

    /// <param name="kind">The name of the secret in warnings.</param>
    /// <param name="warnings">Receives the warnings about the file.</param>
    /// <exception cref="SerfException"><c>open PATH: no such file or directory</c></exception>
    public static string ReadFile(string kind, string path, TextWriter warnings)
    {
        int descriptor = Libc.OpenFile(path, 0);
        if (descriptor < 0)
        {
            throw new SerfException($"open {SecretMask.PathOfSecret(path)}: {Errno.Text(-descriptor)}");
        }

        try
        {
            using DescriptorStream file = new(descriptor);
            string secret = Read(file, path);
            SecretFile.Warnings(kind, path, secret).ForEach(one => warnings.Write(one.Line + "\n"));
            return secret;
        }
        finally
        {
            Descriptors.Close(ref descriptor);
        }
    }

    // A pipe has no length, so the source is read to its end.
    private static string Read(Stream source, string name)
    {
        byte[] bytes = new byte[CommandSecretSizeMax + 1];
        int size;
        try
        {
            size = source.ReadAtLeast(bytes, bytes.Length, throwOnEndOfStream: false);
        }
        catch (IOException rejection)
        {
            string reason = char.ToLowerInvariant(rejection.Message[0]) + rejection.Message[1..];
            throw new SerfException($"read {name}: {reason}");
        }

        if (size > CommandSecretSizeMax)
        {
            throw new SerfException($"{name}: larger than {CommandSecretSizeMax} bytes");
        }

        return TextFile.Secret(TextFile.ToUtf8(bytes[..size]), name);
    }
}
