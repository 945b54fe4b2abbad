using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Signing;
using Serf.Formats.Json;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Wire.Crypto;

namespace Serf.Agent.Keys;

/// <summary>The keys at startup: those of the configuration, or those of a keyring file.</summary>
/// <param name="configured">The primary one first. Their sizes are not checked yet.</param>
/// <param name="restored">The keys of the file; null for no file.</param>
internal sealed class GossipKeys(List<byte[]> configured, Keyring? restored)
{
    private const string SizeInvalid = "key size must be 16, 24 or 32 bytes";

    private static readonly JsonFile _file = new("keyring file", "[\"KEY\", \"KEY\"]");

    public bool Exist => configured.Count > 0 || restored is not null;

    /// <summary>Decodes the value of <c>encrypt_key</c>: no key, one, or several with commas between them.</summary>
    /// <exception cref="SerfException">A key is not base64.</exception>
    public static List<byte[]> Parse(string text) =>
        KeyringText.ParseList(text, out List<byte[]> keys, out int count) is { } error
            ? throw Rejection("Invalid encryption key: " + error, keys.Count, count)
            : keys;

    /// <param name="keys">The result of <see cref="Parse"/>.</param>
    /// <param name="keyringFile">Path, empty for none.</param>
    /// <exception cref="SerfException">See <see cref="StartStep.Keyring"/>.</exception>
    public static GossipKeys Load(List<byte[]> keys, string keyringFile, ILog log)
    {
        if (keyringFile.Length == 0)
        {
            return new GossipKeys(keys, null);
        }

        if (keys.Count > 0)
        {
            throw new SerfException("Encryption key not allowed while using a keyring");
        }

        // The original looks for the file first, and reports a missing file with a different message.
        if (Libc.CheckAccess(keyringFile) is > 0 and int error)
        {
            throw new SerfException($"stat {SecretMask.PathOfSecret(keyringFile)}: {Errno.Text(error)}");
        }

        List<string> entries = Decode(_file.Read(keyringFile, log), keyringFile);
        if (entries.Count == 0)
        {
            throw new SerfException("Keyring file contains no keys");
        }

        Keyring keyring = ToKeyring(entries, keyringFile);
        log.Write(LogLevel.Info, $"agent: Restored keyring with {entries.Count} keys from {keyringFile}");
        return new GossipKeys([], keyring);
    }

    /// <summary>Public keys look like gossip keys, and are shown to everybody.</summary>
    /// <exception cref="SerfException">A signer has one of the gossip keys.</exception>
    public static void CheckSigners(AgentOptions options, Keyring? keyring)
    {
        foreach (SignerListing listing in options.SignerListings)
        {
            if (keyring?.Has(listing.Signer.Key.Span) == true)
            {
                throw new SerfException($"Invalid signer '{listing.Signer.Name}': its key is a gossip key")
                {
                    Hint = "Make a signing key with 'serf keygen -sign=PATH'" + listing.Place,
                };
            }
        }
    }

    /// <returns>Null without keys.</returns>
    /// <exception cref="SerfException">A configured key has a wrong size.</exception>
    public Keyring? ToKeyring()
    {
        if (!Exist)
        {
            return null;
        }

        Keyring keyring = restored ?? new Keyring();
        for (int index = 0; index < configured.Count; index++)
        {
            if (!keyring.Add(configured[index]))
            {
                throw Rejection("Failed to create memberlist: " + SizeInvalid, index, configured.Count);
            }
        }

        return keyring;
    }

    private static SerfException Rejection(string error, int index, int count) =>
        Settings.EncryptKey.Reject(count == 1 ? error : $"{error} (key {index + 1} of {count})");

    internal static Keyring ToKeyring(List<string> entries, string path = "")
    {
        List<byte[]> keys = [];
        foreach (string entry in entries)
        {
            if (Base64Text.Decode(TextFile.Bare(entry), out byte[] key) is { } error)
            {
                throw Error("Failed to decode key from keyring: " + error, keys.Count);
            }

            keys.Add(key);
        }

        if (keys[0].Length == 0)
        {
            throw new SerfException("Failed to restore keyring: Empty primary key not allowed");
        }

        Keyring keyring = new();
        for (int index = 0; index < keys.Count; index++)
        {
            if (!keyring.Add(keys[index]))
            {
                throw Error("Failed to restore keyring: " + SizeInvalid, index);
            }
        }

        return keyring;

        SerfException Error(string text, int index) =>
            new(text) { Hint = $"See key {index + 1} in '{path}'" };
    }

    internal static List<string> Decode(ReadOnlySpan<byte> json, string path = "") =>
        _file.Decode(json, JsonKind.List, "[]string", path).ConvertAll(static item => item.Text);

    /// <summary>Writes the keyring file (docs/protocol/agent.md#keyring-file), after each change.</summary>
    /// <param name="text">The result of <see cref="KeyringText.Of"/>.</param>
    /// <returns>Null, or <c>Failed to write keyring file: REASON</c>.</returns>
    public static string? Save(string path, string text) => _file.Write(path, text);
}
