using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Cluster.Signing;
using Serf.Deploys.Agent;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary>Reads the public keys of <c>-signer</c> and <c>-only-signers</c>.</summary>
internal static class SignerArgument
{
    private const int FileSizeMax = 64 * 1024;
    private const int CommentLengthMax = 256;

    /// <param name="value">A public key or its file, perhaps after <c>NAME:</c>.</param>
    /// <returns>An entry for <c>run_signers</c>.</returns>
    /// <exception cref="SerfException">The reason. It never quotes a key.</exception>
    public static string Resolve(string value, CliContext context)
    {
        ThrowIfPrivate(value, "-signer");
        (string name, string key) = Libc.CheckAccess(value) == 0 ? ("", value) : Split(TextFile.Bare(value));
        string path = "";
        if (key == "-" || Libc.CheckAccess(key) == 0 || !(IsSsh(key) || IsKey(key)))
        {
            path = SigningKey.ExpandHome(key, context);
            string content = key == "-"
                ? SecretText.Resolve(key, context)
                : ReadFile(path, "-signer: expected a public key or its file: ");
            ThrowIfPrivate(content, "-signer");
            (string listed, key) = Split(content);
            name = name.Length > 0 ? name : listed;
        }

        if (key.Contains('\n', StringComparison.Ordinal))
        {
            throw new SerfException(
                "-signer: expected one public key, but found several lines. Repeat the flag for each key");
        }

        return EntryOf(name, key, path, "-signer");
    }

    /// <param name="value">A file with a key on each line, or <c>-</c> for stdin.</param>
    /// <returns>The entries for <c>run_signers</c>: at least one, and each key once.</returns>
    /// <inheritdoc cref="Resolve" path="/exception"/>
    public static List<string> ResolveList(string value, CliContext context)
    {
        const string Flag = "-only-signers";
        string content = value == "-"
            ? SecretText.Resolve(value, context)
            : ReadFile(SigningKey.ExpandHome(value, context), Flag + ": expected a file of public keys: ");
        ThrowIfPrivate(content, Flag);
        List<string> entries = [];
        HashSet<ByteString> keys = new(ByteString.Comparer);
        int number = 0;
        foreach (string line in content.Split('\n'))
        {
            string text = TextFile.Bare(line);
            CheckComment(text, $"{Flag}: key {number + 1}", context);
            if (text is [not '#', ..])
            {
                number++;
                (string name, string key) = Split(text);
                string entry = EntryOf(name, key, path: "", $"{Flag}: key {number}");
                if (keys.Add(Signer.Of(entry).Key))
                {
                    entries.Add(entry);
                }
            }
        }

        return entries.Count > 0
            ? entries
            : throw new SerfException(Flag + ": the file has no key, so nobody could run a command here any more");
    }

    /// <summary>A valid entry without the comment of its key.</summary>
    public static string Bare(string entry) => Signer.Parse(entry, out _, out string bare) is null ? entry : bare;

    /// <summary>The person's name in the comment of an SSH key: anna for anna@laptop.</summary>
    public static string NameInComment(string comment) => comment.Split('@', ':')[0];

    // "cat" joins two lines if the first file lacks its last line break.
    private static void CheckComment(string line, string source, CliContext context)
    {
        bool isComment = line.StartsWith('#');
        if (JoinedLines.KeyCount(line) <= (isComment ? 0 : 1))
        {
            return;
        }

        // A file that an earlier release has kept must still work on a new node.
        string flaw = isComment ? "it is part of a comment" : "its line has a second key";
        if (JoinedLines.HidesKey(line) && DeployStep.OfThisProcess(context.Environment) is not { IsReplay: true })
        {
            throw Error(source, flaw + ". Put each key on a line of its own");
        }

        context.Error.Write($"Warning: {source}: {flaw}, which is ignored. Is a line break missing?\n");
    }

    /// <param name="source">Begins an error.</param>
    private static string EntryOf(string name, string key, string path, string source)
    {
        name = name.Length > 0 ? name : NameOf(key, path);
        string entry = $"{(name.Length > 0 ? name : "the signer")}:{key}";
        return Signer.Parse(entry, out string error, out string bare) is null ? throw Error(source, error)
            : name.Length > 0 ? WithComment(bare, entry)
            : throw Error(source, "the key does not say whose it is. Put a name before it, as in NAME:KEY");
    }

    // A short and printable comment is kept, because -remove-signer takes it.
    private static string WithComment(string bare, string entry) =>
        SignerListing.CommentOf(entry) is { Length: > 0 and <= CommentLengthMax } comment
        && VisibleText.Of(comment) == comment && JoinedLines.KeyCount(entry) <= 1
            ? $"{bare} {comment}"
            : bare;

    private static SerfException Error(string source, string text) => new($"{source}: {text}");

    private static bool IsKey(string text) => Signer.Parse("key:" + text, out _) is not null;

    private static bool IsSsh(string text) => text.Split(' ') is [string type, _, ..] && Signer.IsSshType(type);

    // The comment of an SSH key may have a colon too.
    private static (string Name, string Key) Split(string text) =>
        !IsSsh(text) && text.Split(':', 2) is [string name, string key] ? (name, key.Trim()) : ("", text);

    // "anna@laptop" in the comment, or else "anna.pub".
    private static string NameOf(string key, string path)
    {
        string file = Path.GetFileName(path);
        return key.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries) is [_, _, string comment, ..]
            && IsSsh(key) && NameInComment(comment) is { Length: > 0 } user ? user
            : file.EndsWith(".pub", StringComparison.Ordinal) && !file.StartsWith("id_", StringComparison.Ordinal)
                ? file[..^".pub".Length].Split(':')[0]
            : "";
    }

    private static string ReadFile(string path, string failure) =>
        TextFile.Bare(ByteText.FromBytes(TextFile.Read(path, failure, FileSizeMax, SecretMask.PathOrToken(path))));

    private static void ThrowIfPrivate(string text, string source)
    {
        if (text.Contains("PRIVATE KEY", StringComparison.Ordinal)
            || text.Contains("PuTTY-User-Key-File", StringComparison.Ordinal)
            || text.Contains(SigningKeyFile.Mark + " ", StringComparison.Ordinal))
        {
            throw Error(source, "this is a private key, which belongs only on its owner's machine. Pass the public "
                + "key: the .pub file of an SSH key, or the output of 'serf keygen -public=FILE'");
        }
    }
}
