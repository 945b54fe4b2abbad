using System.Collections.Generic;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Net.Connections;
using Serf.Primitives;

namespace Serf.Agent.Configuration;

/// <summary>
/// Reads the gossip key and the RPC token from separate files or from the environment, where neither the
/// process list nor a configuration file shows them. Event handlers do not inherit the variables.
/// </summary>
internal static class AgentSecrets
{
    /// <summary>The variable with the gossip key in base64.</summary>
    public const string KeyVariable = "SERF_ENCRYPT_KEY";

    /// <summary>The ways to give the gossip key.</summary>
    public static Setting[] Keys { get; } = [Settings.EncryptKey, Settings.EncryptKeyFile, Settings.KeyringFile];

    /// <summary>Adds the secrets to the settings. A setting overrides a variable.</summary>
    /// <exception cref="SerfException">A file cannot be used, or a secret is given twice.</exception>
    public static void Fill(AgentConfig config, AgentMachine machine, List<AgentWarning> warnings)
    {
        warnings.AddRange(SecretFile.Warnings("encryption keys", config.Get(Settings.KeyringFile)));

        Fill("encryption key", Settings.EncryptKey, Settings.EncryptKeyFile);

        // A keyring file replaces the key.
        if (!config.Has(Settings.EncryptKey) && !config.Has(Settings.KeyringFile))
        {
            config.Add(
                Settings.EncryptKey, ConfigVariables.TextOf(KeyVariable, Settings.EncryptKey, machine, warnings));
        }

        Fill("RPC token", Settings.RpcAuth, Settings.RpcAuthFile);
        Fill("read-only token", Settings.RpcReadAuth, Settings.RpcReadAuthFile);
        CheckTokens(config.Get(Settings.RpcAuth), config.Get(Settings.RpcReadAuth));

        void Fill(string kind, TextSetting secret, TextSetting file)
        {
            if (config.Has(file))
            {
                config.Add(secret, !config.Has(secret)
                    ? Read(kind, config.Get(file), warnings)
                    : throw new SerfException($"Error: The {kind} is set both directly and as a file"));
            }
        }
    }

    /// <summary>
    /// Refuses a secret in place of a path, which would show in messages and in the name of a new file.
    /// </summary>
    /// <exception cref="SerfException">A path names no file, and is a key or a configured token.</exception>
    public static void CheckPaths(AgentConfig config)
    {
        List<string> tokens = [config.Get(Settings.RpcAuth), config.Get(Settings.RpcReadAuth)];
        tokens.RemoveAll(static token => token.Length < SecretMask.DistinctTokenLengthMin);
        foreach (Setting setting in Settings.All)
        {
            bool isAddress = setting == Settings.RpcAddress || setting == Settings.HttpAddress;
            string path = setting is TextSetting text && (text.IsPath || isAddress) ? config.Get(text) : "";
            path = isAddress ? UnixEndPoint.WithoutScheme(path) : path;
            if ((SecretMask.IsEvidentKey(path) || tokens.Contains(TextFile.Bare(path)))
                && Libc.CheckAccess(path) != 0)
            {
                throw new SerfException(
                    $"Invalid {setting.Key} {SecretMask.Hidden}: expected a path, not a key or a token")
                {
                    Hint = "If it is a path, begin it with a directory that exists" + config.PlaceOf(setting),
                };
            }
        }
    }

    // In both cases the holder of the read-only token could do everything.
    private static void CheckTokens(string full, string readOnly)
    {
        if (readOnly.Length > 0 && (full.Length == 0 || full.Trim() == readOnly.Trim()))
        {
            throw new SerfException(full.Length == 0
                ? "Error: A read-only token needs an RPC token too: set rpc_auth or rpc_auth_file"
                : "Error: The read-only token must differ from the RPC token");
        }
    }

    /// <param name="kind">The name of the secret in messages.</param>
    public static string Read(string kind, string path, List<AgentWarning> warnings)
    {
        string error = $"Error reading the {kind} file: ";
        byte[] content = TextFile.Read(path, error, Limits.SecretFileSizeMax, SecretMask.PathOfSecret(path));
        string secret = new StartStep(error).Run(() => TextFile.Secret(content, path));
        warnings.AddRange(SecretFile.Warnings(kind, path, secret));
        return secret;
    }
}
