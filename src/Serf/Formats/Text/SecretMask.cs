using System;
using System.IO;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;

namespace Serf.Formats.Text;

/// <summary>
/// Keeps a secret out of messages when it was passed in place of a path or of another argument
/// (<c>docs/security.md#files</c>).
/// </summary>
internal static class SecretMask
{
    public const string Hidden = KeyText.Hidden;

    /// <summary>A shorter token may equal the name of a file by chance.</summary>
    public const int DistinctTokenLengthMin = 16;

    /// <summary>Hides text that has the form of a key, or of a file with keys.</summary>
    public static string Text(string text) => HasKey(text) && Libc.CheckAccess(text) != 0 ? Hidden : text;

    /// <summary>
    /// For the path of a secret. A token or a passphrase can be any text, so this shows only what is
    /// evidently a path.
    /// </summary>
    public static string PathOfSecret(string path) =>
        path.Length == 0 || Libc.CheckAccess(path) == 0 || (IsPath(path) && !HasKey(path)) ? path : Hidden;

    /// <summary>For a file that must exist. Also hides a long name that may be a token.</summary>
    public static string PathOrToken(string path) =>
        path.Length < DistinctTokenLengthMin || path.AsSpan().ContainsAny('.', '/')
            ? Text(path)
            : PathOfSecret(path);

    /// <summary>
    /// The text can hardly be the path of a file that is yet to be created. This is stricter than
    /// <see cref="Text"/>: directories often have hexadecimal names, and long names with capitals.
    /// </summary>
    public static bool IsEvidentKey(string text) => KeyText.IsEvident(text, BeginsWithDirectory);

    private static bool IsPath(string text) =>
        text is ['/', ..] or ['~', '/', ..] || BeginsWithDirectory(text)
        || Path.GetExtension(text) is ".json" or ".key" or ".keys" or ".pub" or ".token" or ".txt";

    private static bool BeginsWithDirectory(string text) =>
        text.Length > 1 && text.IndexOf('/', 1) is > 0 and int end
        && Libc.TryStat(text[..end], out FileStat stat) && stat.IsDirectory;

    private static bool HasKey(string text) => KeyText.IsIn(text, BeginsWithDirectory);
}
