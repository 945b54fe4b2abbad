using System;
using System.Text;
using Serf.Cli.Parsing;
using Serf.Cli.Signing;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;

namespace Serf.Cli.Commands;

/// <summary><c>serf keygen</c>: prints a new encryption key, or makes a signing key.</summary>
internal sealed class KeygenCommand(FlagSet flags) : Command(flags)
{
    // Bytes of a key for AES-256.
    private const int KeySize = 32;
    private const uint OwnerOnly = 0b110_000_000;

    private readonly Flag<string> _sign = flags.AddText("sign");
    private readonly Flag<bool> _passphrase = flags.AddBool("passphrase", hidesValue: true);
    private readonly Flag<string> _public = flags.AddText("public");

    public override string Help => """
        Usage: serf keygen [options]

          Prints a new random 32-byte encryption key in base64. Use it with
          "serf agent -encrypt-file", "serf keys -install", the encrypt_key setting or a
          keyring file. With -sign, creates a personal key for signing events instead.
          Does not need a running agent.

        Options:

          -sign=FILE                Write a new Ed25519 private key to this file and
                                    print the public key. The file must not exist.
                                    Default: none.
          -passphrase               Encrypt the file from -sign with a passphrase. Reads
                                    SERF_SIGN_PASSPHRASE, or prompts on the terminal.
                                    Default: false.
          -public=SOURCE            Print the public key of a signing key: a key file,
                                    fd:N, ssh-agent, or the .pub file of an Ed25519 key
                                    loaded in the ssh agent. Default: none.

        Examples:

          Save a key in a file that only you can read:

          $ (umask 077; serf keygen > gossip.key)

          Install that key on a running cluster:

          $ serf keys -install=@gossip.key

          Create a signing key and save its public key for the agents' configuration:

          $ serf keygen -sign anna.key > anna.pub
        """;

    /// <summary>The output is saved as a key, so it must never contain an error.</summary>
    protected override bool FailsOnStderr => true;

    // It may be a passphrase.
    protected override bool HidesStrayWord => true;

    protected override int Run(CliContext context)
    {
        string? mistake = _sign.IsSet && _public.IsSet ? "-sign cannot be used with -public."
            : _passphrase.Value && !_sign.IsSet ? "-passphrase needs -sign."
            : _sign is { IsSet: true, Value: "" or ['-', ..] } ? "-sign needs a file name."
            : null;
        byte[] key = mistake is not null ? throw Misuse(mistake)
            : _sign.IsSet ? MakeSigningKey(SigningKey.ExpandHome(_sign.Value, context), context)
            : _public.IsSet ? PublicKeyOf(_public.Value, context)
            : MakeEncryptionKey();
        context.Output.Write(Convert.ToBase64String(key) + "\n");
        return 0;
    }

    private static byte[] PublicKeyOf(string source, CliContext context)
    {
        using SigningKey key = SigningKey.Open(source, context);
        return key.PublicKey;
    }

    /// <returns>0, or the errno value.</returns>
    private static int Create(string path, string text)
    {
        int file = Libc.OpenFile(path, Libc.OpenWriteOnly | Libc.OpenCreate | Libc.OpenExclusive, OwnerOnly);
        if (file < 0)
        {
            return -file;
        }

        int error = Libc.WriteAll(file, Encoding.UTF8.GetBytes(text), out _);
        error = error != 0 ? error : Libc.SyncFile(file);
        Descriptors.Close(ref file);
        if (error != 0)
        {
            Libc.RemoveFile(path);
        }

        Libc.SyncDirectoryOf(path);
        return error;
    }

    private byte[] MakeEncryptionKey()
    {
        Failure = "Error reading random data: ";
        byte[] key = new byte[KeySize];
        Libc.FillRandom(key);
        return key;
    }

    /// <returns>The public key.</returns>
    private byte[] MakeSigningKey(string path, CliContext context)
    {
        Failure = $"Error creating signing key '{SecretMask.Text(path)}': ";

        // Fail before prompting for a passphrase. The exclusive open is what protects an existing file.
        if (Libc.CheckAccess(path) == 0)
        {
            throw new SerfException(Errno.Text(Libc.ErrorExists));
        }

        byte[]? passphrase = _passphrase.Value ? Passphrase.AskNew(path, context) : null;
        byte[] seed = new byte[Sodium.SeedSize];
        Libc.FillRandom(seed);
        byte[] privateKey = Sodium.PrivateKeyOf(seed);
        int error = Create(path, SigningKeyFile.Format(privateKey, passphrase));
        return error == 0 ? privateKey[Sodium.SeedSize..] : throw new SerfException(Errno.Text(error));
    }
}
