using System;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Linux.Portable;
using Serf.Primitives.Text;

namespace Serf.Setup.Formats;

/// <summary>What a new node needs to ask for the keys (<c>docs/protocol/invites.md#token</c>).</summary>
/// <param name="InviterKey">The public key with which the inviter proves who it is.</param>
/// <param name="Seed">The seed of the invite key, with which the new node proves that it is invited.</param>
/// <param name="Address"><c>HOST:PORT</c> of the inviter.</param>
internal sealed record InviteToken(byte[] InviterKey, byte[] Seed, string Address)
{
    public const string Prefix = TokenText.Prefix;
    public const int AddressSizeMax = 262;
    public const int UsesMax = 10_000;

    private const int KeysSize = BoxKey.Size + Sodium.SeedSize;
    private const int ChecksumSize = 4;

    public string Text
    {
        get
        {
            byte[] content = [.. InviterKey, .. Seed, .. ByteText.ToBytes(Address)];
            return Prefix + Convert.ToBase64String([.. content, .. TokenText.ChecksumOf(content)])
                .TrimEnd('=').Replace('+', '-').Replace('/', '_');
        }
    }

    /// <summary>The ID under which the inviter lists the invite.</summary>
    public string InviteId => IdOf(new BoxKey(Seed).Public);

    /// <param name="inviteKey">The public half of the invite key.</param>
    public static string IdOf(byte[] inviteKey) => Convert.ToHexStringLower(inviteKey.AsSpan(0, 4));

    /// <summary>A host may be named <c>serf1</c> too, but its port is a short number.</summary>
    public static bool Resembles(string text) => text.StartsWith(Prefix, StringComparison.Ordinal)
        && text.Split(',')[0].AsSpan(Prefix.Length).ContainsAnyExceptInRange('0', '9');

    /// <summary>
    /// Whitespace is ignored, because terminals and mail programs break long lines. So is the text
    /// that <c>serf invite</c> prints before the token in a terminal.
    /// </summary>
    /// <returns>Null if the token is damaged.</returns>
    public static InviteToken? Parse(string text)
    {
        text = string.Concat(TextFile.Bare(text).Split([' ', '\t', '\r', '\n']));
        int start = text.LastIndexOf(Prefix, StringComparison.Ordinal);
        if (start < 0)
        {
            return null;
        }

        string base64 = text[(start + Prefix.Length)..].Replace('-', '+').Replace('_', '/');
        if (Base64Text.Decode(base64.PadRight((base64.Length + 3) / 4 * 4, '='), out byte[] bytes) is not null
            || bytes.Length - KeysSize - ChecksumSize is < 1 or > AddressSizeMax)
        {
            return null;
        }

        ReadOnlySpan<byte> content = bytes.AsSpan(..^ChecksumSize);
        string address = ByteText.FromBytes(content[KeysSize..]);
        return bytes.AsSpan().EndsWith(TokenText.ChecksumOf(content)) && IsAddress(address)
            ? new(bytes[..BoxKey.Size], bytes[BoxKey.Size..KeysSize], address)
            : null;
    }

    /// <summary>Whether the text is a plain <c>HOST:PORT</c>, which is safe to dial, print and configure.</summary>
    public static bool IsAddress(string text) =>
        HostPort.Read(text, out string host, out ushort port) is null && port != 0 && !host.Contains('%')
        && (JoinAddress.IsName(host) || JoinAddress.TryParseLiteral(host, port, out _));

    // The generated text would show the seed.
    public override string ToString() => "token of " + Address;
}
