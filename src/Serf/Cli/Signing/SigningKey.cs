using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Cli.Signing;

/// <summary>A person's Ed25519 key. The private half is in this process or in an ssh agent.</summary>
internal sealed class SigningKey : IDisposable
{
    public const string AgentSource = "ssh-agent";

    private const string DescriptorPrefix = "fd:";

    // Large enough for any OpenSSH private key, so that one can be recognized and reported.
    private const int FileSizeMax = 16 * 1024;
    private const uint ReadableByOthers = 0b000_100_100;

    private readonly byte[] _privateKey = [];
    private readonly SshAgent? _agent;
    private bool _isDisposed;

    private SigningKey(byte[] privateKey)
    {
        _privateKey = privateKey;
        PublicKey = privateKey[Sodium.SeedSize..];
    }

    private SigningKey(SshAgent agent, byte[]? wanted, Func<List<byte[]>, List<byte[]>>? choose = null)
    {
        _agent = agent;
        PublicKey = agent.Select(wanted, choose);
    }

    /// <summary>32 bytes.</summary>
    public byte[] PublicKey { get; }

    /// <param name="source">The path of a key file or of an OpenSSH public key, <c>fd:N</c>, or
    /// <c>ssh-agent</c>.</param>
    /// <param name="choose">See <see cref="SshAgent.Select"/>.</param>
    /// <exception cref="CommandException">There is no usable key.</exception>
    public static SigningKey Open(string source, CliContext context, Func<List<byte[]>, List<byte[]>>? choose = null)
        => Read(source, context, choose, mayAsk: true)!;

    /// <summary>As <see cref="Open"/>, but asks the user nothing, and empties no pipe.</summary>
    /// <returns>The public key; null if that would take one of these.</returns>
    public static byte[]? Peek(string source, CliContext context, Func<List<byte[]>, List<byte[]>> choose)
    {
        bool isPipe = Libc.TryStat(ExpandHome(source, context), out FileStat stat) && !stat.IsRegular;
        if (isPipe || source.StartsWith(DescriptorPrefix, StringComparison.Ordinal))
        {
            return null;
        }

        using SigningKey? key = Read(source, context, choose, mayAsk: false);
        return key?.PublicKey;
    }

    private static SigningKey? Read(
        string source, CliContext context, Func<List<byte[]>, List<byte[]>>? choose, bool mayAsk)
    {
        source = ExpandHome(source, context);
        byte[] buffer = new byte[FileSizeMax + 1];
        try
        {
            SigningKey? key = source == AgentSource
                ? new SigningKey(new SshAgent(context), null, choose)
                : Parse(buffer.AsSpan(0, Read(source, buffer, out FileStat stat)), source, stat, context, mayAsk);
            context.SignsWithFile = key?._agent is null;
            return key;
        }
        catch (SerfException exception)
        {
            bool isName = source == AgentSource
                || (source.StartsWith(DescriptorPrefix, StringComparison.Ordinal)
                    && !source.AsSpan(DescriptorPrefix.Length).ContainsAnyExceptInRange('0', '9'));
            string shown = isName ? source : SecretMask.PathOfSecret(source);
            throw new CommandException($"Error reading signing key '{shown}': {exception.Message}");
        }
        finally
        {
            Array.Clear(buffer);
        }
    }

    /// <summary>
    /// Replaces the tilde of <c>-sign=~/key</c>, which shells leave alone, unless a directory has that name.
    /// </summary>
    public static string ExpandHome(string path, CliContext context) =>
        path is ['~', '/', ..] && context.Environment("HOME") is { Length: > 0 } home
        && Libc.CheckAccess("~") != 0
            ? home + path[1..]
            : path;

    /// <returns>A plain Ed25519 signature of 64 bytes.</returns>
    /// <exception cref="CommandException">The ssh agent did not sign.</exception>
    public byte[] Sign(ReadOnlySpan<byte> message)
    {
        Invariant.Holds(!_isDisposed);
        try
        {
            return _agent is null ? Sodium.Sign(_privateKey, message) : _agent.Sign(PublicKey, message);
        }
        catch (SerfException exception)
        {
            throw new CommandException("Error signing: " + exception.Message);
        }
    }

    public void Dispose()
    {
        _isDisposed = true;
        Array.Clear(_privateKey);
    }

    private static SigningKey? Parse(
        ReadOnlySpan<byte> file, string source, FileStat stat, CliContext context, bool mayAsk)
    {
        string text = ByteText.FromBytes(TextFile.ToUtf8(file.ToArray())).Trim();
        if (SshKeyFile.PublicKeyOf(text) is { } publicKey)
        {
            return new SigningKey(new SshAgent(context), publicKey);
        }

        // The permissions of a pipe or a terminal say nothing about the key.
        if (Libc.HasModes && SigningKeyFile.IsOne(text) && stat.IsRegular && (stat.Permissions & ReadableByOthers) != 0)
        {
            context.Error.Write(
                $"Warning: other users can read the signing key '{source}'. Run chmod 600 on the file.\n");
        }

        if (!mayAsk && SigningKeyFile.NeedsPassphrase(text))
        {
            return null;
        }

        return new SigningKey(SigningKeyFile.Parse(text, () => Passphrase.Ask(source, context)));
    }

    private static int Read(string source, Span<byte> buffer, out FileStat stat)
    {
        // The caller's descriptor stays open.
        if (source.StartsWith(DescriptorPrefix, StringComparison.Ordinal))
        {
            ReadOnlySpan<char> number = source.AsSpan(DescriptorPrefix.Length);
            return int.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out int given)
                ? Read(given, buffer, out stat)
                : throw new SerfException("expected the number of a file descriptor, as in fd:3");
        }

        int descriptor = Libc.OpenFile(source, Libc.OpenReadOnly);
        try
        {
            return descriptor >= 0
                ? Read(descriptor, buffer, out stat)
                : throw new SerfException(Errno.Text(-descriptor));
        }
        finally
        {
            Descriptors.Close(ref descriptor);
        }
    }

    private static int Read(int descriptor, Span<byte> buffer, out FileStat stat)
    {
        _ = Libc.TryStat(descriptor, out stat);
        for (int size = 0; size < buffer.Length;)
        {
            if (Libc.Read(descriptor, buffer[size..], out int count) is int error and not 0)
            {
                throw new SerfException(Errno.Text(error));
            }

            if (count == 0)
            {
                return size;
            }

            size += count;
        }

        throw new SerfException($"larger than {FileSizeMax} bytes");
    }
}
