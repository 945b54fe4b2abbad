using System;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Diagnostics;
using Serf.Primitives.Text;
using Serf.Setup.Formats;

namespace Serf.Http;

/// <summary>
/// The token of the HTTP port of an agent without <c>rpc_auth</c> (<c>docs/http.md#access</c>). No setting names its
/// file, so a release that does not know the token starts with the same configuration.
/// </summary>
internal static class HttpToken
{
    /// <summary>Follows the path of the keyring.</summary>
    public const string Suffix = ".http-token";

    /// <summary>Whether an agent with these settings has such a token.</summary>
    public static bool IsUsed(AgentOptions options) =>
        options.Config.Has(Settings.HttpAddress) && !options.Config.Has(Settings.RpcAuth);

    /// <summary>The content of a new file.</summary>
    public static byte[] NewFile() => ByteText.ToBytes(Convert.ToHexStringLower(BoxKey.NewSeed()) + "\n");

    /// <summary>Reads the file, or makes it. Without a usable file, the token lasts until the agent stops.</summary>
    public static string Load(AgentOptions options, ILog log)
    {
        byte[] fresh = NewFile();
        if (PathOf(options) is { } path)
        {
            try
            {
                return Libc.CheckAccess(path) == Libc.ErrorNotFound ? Save(path, fresh) : Read(path, log);
            }
            catch (SerfException exception)
            {
                log.Write(LogLevel.Warn, $"agent.http: The token changes at each start: {exception.Message}");
            }
        }

        return TextFile.Secret(fresh, "");
    }

    private static string? PathOf(AgentOptions options)
    {
        if (options.Config.Has(Settings.KeyringFile))
        {
            return options.Get(Settings.KeyringFile) + Suffix;
        }

        return options.Config.StorePath is { Length: > 0 } store ? store + "/http-token" : null;
    }

    private static string Save(string path, byte[] content) =>
        AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, content)) is { } error
            ? throw new SerfException(error)
            : TextFile.Secret(content, path);

    private static string Read(string path, ILog log)
    {
        string token = TextFile.Secret(TextFile.Read(path, "", Limits.SecretFileSizeMax), path);
        if (SecretFile.IsReadableByAll(path))
        {
            log.Write(LogLevel.Warn, $"agent.http: Every user on this machine can read the token in '{path}'");
        }

        return token;
    }
}
