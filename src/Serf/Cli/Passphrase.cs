using System;
using Serf.Posix;
using Serf.Primitives;

namespace Serf.Cli;

/// <summary>Gets the passphrase of a signing key from the environment, or else from the terminal.</summary>
internal static class Passphrase
{
    public const string Variable = "SERF_SIGN_PASSPHRASE";

    /// <exception cref="SerfException">No passphrase is available.</exception>
    public static byte[] Ask(string source, CliContext context) =>
        FromEnvironment(context) ?? FromTerminal($"Passphrase for {source}: ");

    /// <summary>Prompts twice, because a typo would make the key unusable.</summary>
    /// <exception cref="SerfException">No passphrase is available, or the entries differ.</exception>
    public static byte[] AskNew(string path, CliContext context)
    {
        if (FromEnvironment(context) is { } given)
        {
            return given;
        }

        byte[] first = FromTerminal($"New passphrase for {path}: ");
        return first.AsSpan().SequenceEqual(FromTerminal("Repeat passphrase: "))
            ? first
            : throw new SerfException("the passphrases do not match");
    }

    private static byte[]? FromEnvironment(CliContext context) =>
        context.Environment(Variable) is { Length: > 0 } text ? Checked(ByteText.ToBytes(text)) : null;

    private static byte[] FromTerminal(string question) => Terminal.AskSecret(question) switch
    {
        null => throw new SerfException($"no terminal to ask for the passphrase; set {Variable}"),
        [] => throw new SerfException("no passphrase given"),
        byte[] answer => Checked(answer),
    };

    // The runtime replaces invalid UTF-8 in environment variables. That would weaken the passphrase and make
    // it differ from the same passphrase typed at the terminal.
    private static byte[] Checked(byte[] passphrase) =>
        System.Text.Unicode.Utf8.IsValid(passphrase) && passphrase.AsSpan().IndexOf("\uFFFD"u8) < 0
            ? passphrase
            : throw new SerfException("the passphrase is not UTF-8");
}
