using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Keys;
using Serf.Agent.Signing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Formats;

namespace Serf.Setup.Agent;

/// <summary>
/// The files of an agent that <c>join_token</c> admits (<c>docs/protocol/invites.md#tokens-in-settings</c>). The
/// keyring is written last, and the token is used only while there is none.
/// </summary>
internal sealed record TokenAdmission(InviteToken Token, string KeyringPath)
{
    public const string TokenVariable = "SERF_JOIN_TOKEN";
    public const string FileVariable = "SERF_JOIN_TOKEN_FILE";

    /// <summary>Follows the path of the keyring, for the settings that the inviter has sent.</summary>
    public const string SettingsSuffix = ".cluster";

    private string PendingPath => KeyringPath + ".join";

    /// <summary>The addresses that the last admission has named; empty before the first.</summary>
    public IReadOnlyList<string> EarlierMembers => Earlier.Get(Settings.RetryJoin);

    // What the last admission has saved.
    private AgentConfig Earlier => Exists(KeyringPath + SettingsSuffix)
        ? ConfigFile.Load(KeyringPath + SettingsSuffix, new ConfigWarnings())[0]
        : new();

    /// <summary>Adds the keyring file and what the inviter has sent to the settings, also without the token.</summary>
    /// <returns>Null unless the agent must be admitted before it starts.</returns>
    /// <exception cref="SerfException">The token cannot be used.</exception>
    public static TokenAdmission? Apply(AgentConfig config, AgentMachine machine, List<AgentWarning> warnings)
    {
        if (!config.Has(Settings.JoinToken) && !config.Has(Settings.JoinTokenFile))
        {
            config.Add(Settings.JoinToken, machine.Variable(TokenVariable) ?? "");
            config.Add(Settings.JoinTokenFile, machine.Variable(FileVariable) ?? "");
            TokenRefusal.Refuse(config.Get(Settings.JoinTokenFile), FileVariable);
        }

        bool hasToken = config.Has(Settings.JoinToken) || config.Has(Settings.JoinTokenFile);
        if (config.Has(Settings.EncryptKey))
        {
            return hasToken ? throw new SerfException("Error: Set either a join token or an encryption key") : null;
        }

        string path = config.Has(Settings.KeyringFile) ? config.Get(Settings.KeyringFile)
            : config.Has(Settings.SnapshotPath) ? config.Get(Settings.SnapshotPath) + ".keyring"
            : "";
        bool isAdmitted = path.Length > 0 && Exists(path + SettingsSuffix);
        if (!hasToken && !isAdmitted)
        {
            ThrowIfEmpty(config, machine);
            return null;
        }

        config.Add(Settings.KeyringFile, path.Length > 0 ? path : throw new SerfException(
            "Error: A join token needs a place for the cluster's keys: set snapshot_path or keyring_file"));
        if (hasToken && !Exists(path))
        {
            return new TokenAdmission(ReadToken(config, warnings), path);
        }

        if (isAdmitted)
        {
            AdoptAll(ConfigFile.Load(path + SettingsSuffix, new ConfigWarnings())[0], config);
        }

        return null;
    }

    /// <summary>The key with which this node asks. An inviter takes a used token again from the same key.</summary>
    /// <exception cref="SerfException">The file cannot be written.</exception>
    public BoxKey Begin()
    {
        byte[] seed = Exists(PendingPath) ? TextFile.ReadBytes(PendingPath, "") : [];
        if (seed.Length != Sodium.SeedSize)
        {
            seed = BoxKey.NewSeed();
            Write(PendingPath, seed);
        }

        return new BoxKey(seed);
    }

    /// <param name="config">The agent's own settings.</param>
    /// <exception cref="SerfException">They do not fit the cluster, or a file cannot be written.</exception>
    public void Save(AdmissionResponse admission, AgentConfig config)
    {
        AgentConfig sent = new();
        foreach ((TextSetting setting, string value) in ((TextSetting, string)[])
            [(Settings.Label, admission.ClusterLabel), (Settings.Profile, admission.Profile)])
        {
            sent.Add(setting, !config.Has(setting) || config.Get(setting) == value ? value : throw new SerfException(
                $"{setting.Key} must be {GoText.Quote(value)}, as in the cluster{config.PlaceOf(setting)}"));
        }

        // The first address tells later which member the signers are from.
        List<string> addresses = [Token.Address, .. admission.Members.ConvertAll(static one => one.ToString())];
        string inviter = admission.Advertised.Canonical().ToString();
        if (admission.NameSigners is { Entries.Count: > 0 } && inviter != Token.Address)
        {
            addresses.Insert(0, inviter);
        }

        sent.Add(Settings.RetryJoin, addresses);
        if (admission.IsEphemeral)
        {
            sent.Add(Settings.Ephemeral, true);
        }

        if (TakesRunSigners(config))
        {
            sent.Add(Settings.RunSigners, admission.Signers);
        }
        else
        {
            sent.Add(Settings.JoinNoSigners, true);
        }

        sent.Add(Settings.Signers, admission.NameSigners?.Entries ?? Earlier.Get(Settings.Signers));
        Write(KeyringPath + SettingsSuffix, ByteText.ToBytes(sent.ToFile()));
        if (!admission.Removed.IsEmpty)
        {
            Write(KeyringPath + RemovedSigners.Suffix, admission.Removed.ToFile());
        }

        // The tokens of an earlier cluster would get the keys of this one.
        Libc.RemoveFile(KeyringPath + InviteFile.Suffix);
        if (GossipKeys.Save(KeyringPath, KeyringText.Of(admission.ToKeyring())) is { } error)
        {
            throw new SerfException(error);
        }

        // This key could open a recorded response.
        Libc.RemoveFile(PendingPath);
        Libc.SyncDirectoryOf(PendingPath);
    }

    // A node that only renews its key goes on as before.
    private bool TakesRunSigners(AgentConfig config) => !config.Get(Settings.JoinNoSigners)
        && (config.TurnsOff(Settings.JoinNoSigners) || Earlier.Has(Settings.RunSigners));

    private static bool Exists(string path) => Libc.CheckAccess(path) == 0;

    private static void Write(string path, byte[] content)
    {
        if (AtomicFile.Error(path, AtomicFile.WriteOrErrno(path, content)) is { } error)
        {
            throw new SerfException(error);
        }
    }

    // A secret that the orchestrator has failed to fill in must not make an agent without encryption.
    private static void ThrowIfEmpty(AgentConfig config, AgentMachine machine)
    {
        string[] names =
        [
            TokenVariable, FileVariable, ConfigVariables.NameOf(Settings.JoinToken),
            ConfigVariables.NameOf(Settings.JoinTokenFile),
        ];
        foreach (string name in config.Has(Settings.KeyringFile) ? [] : names)
        {
            if (machine.Variable(name) is not null)
            {
                throw new SerfException($"Error: {name} is empty. Set it, or remove it to run without encryption");
            }
        }
    }

    private static InviteToken ReadToken(AgentConfig config, List<AgentWarning> warnings)
    {
        string text = !config.Has(Settings.JoinTokenFile) ? config.Get(Settings.JoinToken)
            : config.Has(Settings.JoinToken)
            ? throw new SerfException("Error: The join token is set both directly and as a file")
            : AgentSecrets.Read("join token", config.Get(Settings.JoinTokenFile), warnings);
        return InviteToken.Parse(text) ?? throw new SerfException(
            "Invalid join token: it is incomplete. Copy it again, or run 'serf invite' on a member for a new one");
    }

    // The agent's own settings win. Commands need an event store.
    private static void AdoptAll(AgentConfig sent, AgentConfig config)
    {
        Adopt(Settings.Label);
        Adopt(Settings.Profile);
        Adopt(Settings.RetryJoin);
        Adopt(Settings.Ephemeral);
        config.Add(
            Settings.Signers, InheritedSigners.Besides(sent.Get(Settings.Signers), config.Get(Settings.Signers)));
        if (!config.TurnsOff(Settings.JoinNoSigners))
        {
            Adopt(Settings.JoinNoSigners);
        }

        if (!config.IsStoreOff && !config.Get(Settings.JoinNoSigners))
        {
            Adopt(Settings.RunSigners);
        }

        void Adopt<T>(Setting<T> setting)
            where T : notnull
        {
            if (sent.Has(setting) && !config.Has(setting))
            {
                config.Add(setting, sent.Get(setting));
            }
        }
    }
}
