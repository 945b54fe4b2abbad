using System;
using Serf.Posix;
using Serf.Primitives;

namespace Serf.Cli;

/// <summary>Gets the passphrase of a signing key from the environment, or else from the terminal.</summary>
internal static class Passphrase
{
    public const string Variable = "SERF_SIGN_PASSPHRASE";

    /// <exception cref="SerfException">There is none.</exception>
    public static byte[] Ask(string source, CliContext context) =>
        FromEnvironment(context) ?? FromTerminal($"Passphrase for {source}: ");

    /// <summary>Asks twice, because a typing error would make the key useless.</summary>
    /// <exception cref="SerfException">There is none, or the two differ.</exception>
    public static byte[] AskNew(string path, CliContext context)
    {
        if (FromEnvironment(context) is { } given)
        {
            return given;
        }

        byte[] first = FromTerminal($"New passphrase for {path}: ");
        return first.AsSpan().SequenceEqual(FromTerminal("The same again: "))
            ? first
            : throw new SerfException("the passphrases differ");
    }

    private static byte[]? FromEnvironment(CliContext context) =>
        context.Environment(Variable) is { Length: > 0 } text ? Checked(ByteText.ToBytes(text)) : null;

    private static byte[] FromTerminal(string question) => Terminal.AskSecret(question) switch
    {
        null => throw new SerfException($"no terminal to ask for the passphrase; set {Variable}"),
        [] => throw new SerfException("no passphrase given"),
        byte[] answer => Checked(answer),
    };

    // The runtime replaces bytes of the environment that are not UTF-8. Such a passphrase would be weaker
    // than it looks, and would differ from the same one on the terminal.
    private static byte[] Checked(byte[] passphrase) =>
        System.Text.Unicode.Utf8.IsValid(passphrase) && passphrase.AsSpan().IndexOf("\uFFFD"u8) < 0
            ? passphrase
            : throw new SerfException("the passphrase is not UTF-8");
}
