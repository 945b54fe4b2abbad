using System;
using System.Collections.Generic;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Signing;

/// <summary>Gets the passphrase of a signing key from the environment, or else from the terminal.</summary>
internal static class Passphrase
{
    public const string Variable = "SERF_SIGN_PASSPHRASE";

    private static ReadOnlySpan<byte> ByteOrderMark => "\uFEFF"u8;

    /// <returns>
    /// The spellings to try, the most likely first. Releases before 1.18 kept a byte-order mark and a final
    /// carriage return, so their key files may need either.
    /// </returns>
    /// <exception cref="SerfException">No passphrase is available.</exception>
    public static List<byte[]> Ask(string source, CliContext context)
    {
        byte[] given = FromEnvironment(context) ?? FromTerminal($"Passphrase for {source}: ");
        byte[] bare = Bare(given);
        List<byte[]> spellings = [];
        foreach (byte[] spelling in (byte[][])
        [
            bare, given, [.. bare, (byte)'\r'], [.. ByteOrderMark, .. bare],
            [.. ByteOrderMark, .. bare, (byte)'\r'],
        ])
        {
            if (spelling.Length > 0 && !spellings.Exists(known => known.AsSpan().SequenceEqual(spelling)))
            {
                spellings.Add(spelling);
            }
            else
            {
                Array.Clear(spelling);
            }
        }

        return spellings;
    }

    /// <summary>Prompts twice, because a typo would make the key unusable.</summary>
    /// <exception cref="SerfException">No passphrase is available, or the entries differ.</exception>
    public static byte[] AskNew(string path, CliContext context)
    {
        if (FromEnvironment(context) is { } given)
        {
            return Bare(given) is [_, ..] bare ? bare : throw new SerfException("no passphrase given");
        }

        byte[] first = Bare(FromTerminal($"New passphrase for {path}: "));
        return first.Length == 0 ? throw new SerfException("no passphrase given")
            : first.AsSpan().SequenceEqual(Bare(FromTerminal("Repeat passphrase: "))) ? first
            : throw new SerfException("the passphrases do not match");
    }

    // A passphrase from a file that was saved on Windows has characters that nobody can type.
    private static byte[] Bare(ReadOnlySpan<byte> text) =>
        text[(text.StartsWith(ByteOrderMark) ? ByteOrderMark.Length : 0)..].TrimEnd("\r\n"u8).ToArray();

    private static byte[]? FromEnvironment(CliContext context) =>
        context.Environment(Variable) is { Length: > 0 } text ? Checked(ByteText.ToBytes(text)) : null;

    private static byte[] FromTerminal(string question) => Terminal.AskSecret(question) switch
    {
        null => throw new SerfException($"no terminal to ask for the passphrase; set {Variable}"),
        [] => throw new SerfException("no passphrase given"),
        byte[] response => Checked(response),
    };

    // The runtime replaces invalid UTF-8 in environment variables. That would weaken the passphrase and make
    // it differ from the same passphrase typed at the terminal.
    private static byte[] Checked(byte[] passphrase) =>
        System.Text.Unicode.Utf8.IsValid(passphrase) && passphrase.AsSpan().IndexOf("\uFFFD"u8) < 0
            ? passphrase
            : throw new SerfException("the passphrase is not UTF-8");
}
