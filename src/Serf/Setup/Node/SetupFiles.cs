using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Lifecycle;
using Serf.Agent.State;
using Serf.Cli;
using Serf.Cluster.Signing;
using Serf.Formats.Text;
using Serf.Hosts;
using Serf.Http;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;
using Serf.Setup.Formats;
using Serf.Setup.Service;
using Serf.Wire.Crypto;
using static Serf.Setup.Service.ServiceFiles;

namespace Serf.Setup.Node;

/// <summary>
/// Writes the keyring and the configuration of a new node. The file <c>join.key</c> exists from before the first
/// of them until the setup has ended, so the same command can finish an interrupted setup. The configuration is
/// renamed into place after the keyring, so an agent finds either both or nothing. The signers follow it, so a setup
/// that is given up before then leaves nobody a right.
/// </summary>
internal sealed class SetupFiles : IDisposable
{
    /// <summary>A file has this suffix until it is complete.</summary>
    public const string FreshSuffix = ".new";

    private const uint Private = 0b110_000_000;
    private const uint PrivateDirectory = 0b111_000_000;
    private const uint ReadableDirectory = 0b111_101_101;
    private const uint WritableByAll = 0b010;

    private readonly NodePlace _place;
    private readonly byte[] _purpose;
    private readonly AgentConfig _existing;
    private int _lock;
    private byte[] _pending;

    /// <summary>Creates and locks the directories, and reads what they have.</summary>
    /// <param name="purpose">The inviter's key of the token; empty for a new cluster.</param>
    public SetupFiles(NodePlace place, byte[] purpose)
    {
        (_place, _purpose) = (place, purpose);
        MakeDirectory(place.ConfigDirectory, place.IsService ? ReadableDirectory : PrivateDirectory);
        MakeDirectory(place.StateDirectory, PrivateDirectory);
        ThrowIfShared(place.ConfigDirectory);
        _lock = Lock(place);
        _existing = ReadDirectory();
        _pending = Exists(PendingPath) ? TextFile.ReadBytes(PendingPath, "") : [];
        bool hasNode = Exists(place.ConfigPath) && _pending.Length >= Sodium.SeedSize;
        IsWritten = hasNode && _pending.AsSpan(Sodium.SeedSize).SequenceEqual(purpose);
        IsInterrupted = IsWritten || (hasNode && _pending.AsSpan(Sodium.SeedSize).SequenceEqual(RenewalPurpose));
    }

    /// <summary>The settings to write.</summary>
    public AgentConfig Config { get; } = new();

    /// <summary>The settings of the files before this run.</summary>
    public AgentConfig Existing => _existing;

    /// <summary>An interrupted run of the same command has made this node, and written its configuration.</summary>
    public bool IsWritten { get; }

    /// <summary>That, or an earlier run with the same token has not ended, and may have replaced the keys.</summary>
    public bool IsInterrupted { get; }

    /// <summary>An earlier run has written the configuration, and no other file replaces its key.</summary>
    public bool IsSetUp => Exists(_place.ConfigPath) && !_existing.Has(Settings.EncryptKey)
        && !_existing.Has(Settings.EncryptKeyFile)
        && _existing.PlaceOf(Settings.KeyringFile).Contains(_place.ConfigPath, StringComparison.Ordinal);

    /// <summary>The agent will not have the variables of this command.</summary>
    public static AgentMachine Machine => new(AgentMachine.Local.HostName, AgentMachine.Local.HasInterface);

    public string KeyringPath => _place.KeyringIn(_existing);

    private byte[] RenewalPurpose => [.. _purpose, 1];

    private string PendingPath => PendingPathOf(_place);

    /// <summary>For a change that must never create a cluster.</summary>
    /// <exception cref="SerfException">No node is set up there.</exception>
    public static SetupFiles OfNode(NodePlace place) => place.IsSetUp
        ? new(place, [])
        : throw new SerfException(
            $"'serf init' or 'serf join' has set up no node in {place.ConfigDirectory}. Nothing was changed");

    public static string PendingPathOf(NodePlace place) => place.ConfigDirectory + "/join.key";

    /// <returns>The descriptor that holds the lock; negative if the directory cannot be opened.</returns>
    public static int Lock(NodePlace place)
    {
        int directory = Libc.OpenFile(place.ConfigDirectory, Libc.OpenReadOnly);
        if (directory >= 0 && Libc.Lock(directory) == Libc.ErrorTryAgain)
        {
            Descriptors.Close(ref directory);
            throw new SerfException(
                $"another 'serf init', 'serf join' or 'serf reset' is working in {place.ConfigDirectory}");
        }

        return directory;
    }

    /// <summary>Replaces the content of a file. Its owner, its mode and a link to it stay.</summary>
    public static void Rewrite(string path, byte[] content) =>
        ThrowIfFailed(path, AtomicFile.WriteOrErrno(path, content));

    /// <summary>Follows no link, because the agent's user may have made it.</summary>
    /// <param name="mode">For a new file, which belongs to the owner of its directory, who runs the agent.</param>
    public static void Write(string path, byte[] content, uint mode = Private)
    {
        if (!Libc.TryStat(path, followsLinks: false, out FileStat owner) || !owner.IsRegular)
        {
            _ = Libc.TryStat(Path.GetDirectoryName(path)!, out owner);
            owner = owner with { Mode = (ushort)mode };
        }

        int file = AtomicFile.Replace(path, FreshSuffix, owner, content, out _);
        ThrowIfFailed(path, Math.Max(-file, 0));
        Descriptors.Close(ref file);
    }

    /// <summary>A flag has no effect if one of the operator's files sets another value.</summary>
    public static void ThrowIfOverridden(AgentConfig files, AgentConfig flags)
    {
        TextSetting[] settings =
            [Settings.NodeName, Settings.Bind, Settings.Advertise, Settings.Interface, Settings.HttpAddress];
        foreach (TextSetting setting in Array.FindAll(settings, flags.Has))
        {
            ThrowIfOverridden(files, setting, flags.Get(setting));
        }
    }

    /// <exception cref="SerfException"><c>serf leave</c> has retired the node.</exception>
    public void ThrowIfRetired()
    {
        if (new RetirementFile(_existing).Refusal is { } refusal)
        {
            throw new SerfException(refusal + ". To start over instead, run 'serf reset'");
        }
    }

    /// <summary>The existing files, together with the settings to write.</summary>
    public AgentOptions Check() => AgentSetup.Check(new AgentArguments(Planned(), [_place.ConfigDirectory]), Machine);

    /// <summary>The settings of the files as they are now, without defaults or checks.</summary>
    public AgentConfig ReadDirectory()
    {
        AgentConfig config = new();
        foreach (AgentConfig file in ConfigFile.Load(_place.ConfigDirectory, new ConfigWarnings(isCheck: false)))
        {
            config.Merge(file);
        }

        return config;
    }

    /// <summary>The existing files alone.</summary>
    public AgentOptions Load() => AgentOptions.Load(new AgentArguments(new(), [_place.ConfigDirectory]), Machine);

    /// <summary>The existing files, and for the machine's service also its flags.</summary>
    public AgentOptions LoadAsAgent(CliContext context) => _place.IsService ? ServiceConfig.Load(context) : Load();

    /// <param name="options">The settings that the node will have.</param>
    public StoredData DataOf(AgentOptions options) => new(options.Config, KeyringPath, _place.WorkingDirectory)
    {
        EarlierMembers = _existing.Get(Settings.RetryJoin),
    };

    /// <exception cref="SerfException">The node belongs to a cluster.</exception>
    public void ThrowIfInCluster()
    {
        const string Unchanged = ". Nothing was changed";
        Setting[] keys = [Settings.KeyringFile, Settings.EncryptKey, Settings.EncryptKeyFile];
        Setting[] joins = [Settings.RetryJoin, Settings.StartJoin, Settings.Discover];
        if (Array.Find(keys, _existing.Has) is { } key)
        {
            throw new SerfException(
                $"this node already has the key of a cluster{_existing.PlaceOf(key)}{Unchanged}. To leave that "
                + "cluster, run 'serf leave' and remove that setting");
        }

        if (Array.Find(joins, _existing.Has) is { } join)
        {
            throw new SerfException(
                $"this node is set up for a cluster without encryption{_existing.PlaceOf(join)}. Remove that setting, "
                + "or see \"Encrypt a running cluster\" in the manual's security page");
        }

        string? file = Exists(_place.ConfigPath) ? _place.ConfigPath
            : Exists(_place.KeyringPath) && !Exists(PendingPath) ? _place.KeyringPath
            : null;
        if (file is not null)
        {
            throw new SerfException($"{file} exists. Move it away if this node no longer needs it{Unchanged}");
        }
    }

    /// <summary>Adds the settings of flags, and the recommended ones that the existing files lack.</summary>
    public void Plan(AgentConfig flags)
    {
        Config.Merge(flags);
        ThrowIfOverridden(_existing, flags);
        Suggest(Settings.SnapshotPath, _place.StateDirectory + "/snapshot");
        Suggest(Settings.EventStore, _place.StateDirectory + "/events");

        // The lifetime implies these two. They remain when it is removed for a rollback.
        Config.Add(Settings.RejoinAfterLeave, true);
        Config.Add(Settings.LeaveOnTerminate, true);

        // The directory of the service's socket is missing until its first start, so it cannot be checked.
        Suggest(Settings.RpcAddress, _place.IsService ? "" : _place.RpcAddress);
    }

    /// <summary>Sets what must be equal in the whole cluster.</summary>
    public void Adopt(TextSetting setting, string value)
    {
        ThrowIfOverridden(_existing, setting, value);
        Config.Add(setting, value == setting.Default ? "" : value);
    }

    /// <summary>Begins the setup, or continues an interrupted one.</summary>
    /// <returns>The key with which this node asks for admission.</returns>
    public BoxKey Begin()
    {
        // Inviters know the node by its key, so it stays the same for another token.
        byte[] seed = _pending.Length >= Sodium.SeedSize ? _pending[..Sodium.SeedSize] : BoxKey.NewSeed();
        byte[] pending = [.. seed, .. IsSetUp && !IsWritten ? RenewalPurpose : _purpose];
        if (!pending.AsSpan().SequenceEqual(_pending))
        {
            Write(PendingPath, pending);
            _pending = pending;
        }

        return new BoxKey(seed);
    }

    public void Write(Keyring keyring)
    {
        Suggest(Settings.RpcAddress, _place.RpcAddress);
        Config.Add(Settings.KeyringFile, _place.KeyringPath);
        AgentConfig planned = Planned();

        // A flag that was not given turns nothing off.
        Settings.All.FindAll(setting => !planned.Has(setting)).ForEach(planned.Remove);
        string text = planned.ToFile();

        // The tokens of an earlier cluster would get the keys of this one.
        Libc.RemoveFile(_place.KeyringPath + InviteFile.Suffix);
        WriteKeys(keyring);
        planned.Merge(_existing);
        new RetirementFile(planned).RemoveWithPeers();
        try
        {
            Write(_place.ConfigPath, ByteText.ToBytes(text), Readable);
        }
        catch (SerfException)
        {
            Libc.RemoveFile(_place.KeyringPath);
            throw;
        }
    }

    public void WriteKeys(Keyring keyring) => Write(KeyringPath, ByteText.ToBytes(KeyringText.Of(keyring)));

    /// <summary>Makes the token of the HTTP port, unless the node has one.</summary>
    public void MakeHttpToken()
    {
        if (!Exists(KeyringPath + HttpToken.Suffix))
        {
            Write(KeyringPath + HttpToken.Suffix, HttpToken.NewFile());
        }
    }

    public string SignerPath(string name) => $"{_place.ConfigDirectory}/run-signer-{name}.json";

    /// <summary>Whether the key was in <c>run_signers</c> before this run.</summary>
    public bool Had(ByteString key) => Lists(_existing, key);

    /// <summary>Writes a file for each person, so that deleting it takes the right away.</summary>
    /// <param name="entries">For <c>run_signers</c>. A key that is listed already is skipped.</param>
    public void WriteSigners(List<string> entries)
    {
        HashSet<ByteString> keys = new(ByteString.Comparer);
        AgentConfig listed = ReadDirectory();
        entries = entries.FindAll(entry => Signer.Of(entry).Key is { } key && !Lists(listed, key) && keys.Add(key));
        while (entries is [string first, ..])
        {
            string person = Signer.Of(first).Name;
            Predicate<string> isOwn = entry => entry.StartsWith(person + ":", StringComparison.Ordinal);
            string name = new(Array.ConvertAll(
                person.ToCharArray(),
                static letter => char.IsAsciiLetterOrDigit(letter) || letter is '-' or '.' or '@' ? letter : '_'));
            List<string> added = entries.FindAll(isOwn);
            string path = SignerPath(name);
            for (int number = 2; Exists(path) && !RootMode.TryAddSigners(path, added, isOwn); number++)
            {
                path = SignerPath($"{name}.{number}");
            }

            if (!Exists(path))
            {
                Write(path, ByteText.ToBytes(RootMode.TextOf(added, signsEvents: false)), Readable);
            }

            entries.RemoveAll(isOwn);
        }
    }

    /// <summary>Forgets the key of <see cref="Begin"/>, which could open a recorded response.</summary>
    public void End()
    {
        Libc.RemoveFile(PendingPath);
        Libc.SyncDirectoryOf(PendingPath);
    }

    public void Dispose() => Descriptors.Close(ref _lock);

    private static bool Lists(AgentConfig config, ByteString key) =>
        config.Get(Settings.RunSigners).Any(entry => Signer.Of(entry).Key == key);

    // Another user could add a handler there, or has made the directory in advance and would get the keyring.
    private static void ThrowIfShared(string path)
    {
        _ = Libc.TryStat(path, out FileStat directory);
        _ = Libc.TryStat(path, followsLinks: false, out FileStat entry);
        bool isForeign = entry.User != 0 && entry.User != Libc.OwnUser()
            && Libc.TryStat(Path.GetDirectoryName(path) ?? path, out FileStat parent)
            && (parent.Mode & WritableByAll) != 0;
        if (isForeign || (directory.Mode & WritableByAll) != 0)
        {
            throw new SerfException(isForeign
                ? $"{path} belongs to another user, who would get the key. Run this command as that user, or choose "
                    + "another directory with -dir"
                : $"every user can write to {path}. Run 'chmod o-w' on it, or choose another directory with -dir");
        }
    }

    public static void ThrowIfFailed(string path, int error)
    {
        if (error != 0)
        {
            throw new SerfException($"cannot write {path}: {Errno.Text(error)}. Fix that, and repeat this command");
        }
    }

    private void MakeDirectory(string path, uint mode)
    {
        if (!ConfigFile.IsDirectory(path) && Path.GetDirectoryName(path) is { } parent && !Exists(parent))
        {
            MakeDirectory(parent, ReadableDirectory);
        }

        int error = 0;
        if (!ConfigFile.IsDirectory(path))
        {
            error = Libc.MakeDirectory(path, mode);
            Libc.SyncDirectoryOf(path);
        }

        if ((error == 0 ? Libc.CheckAccess(path, Libc.AccessDirectory) : error) is not 0 and int failure)
        {
            string advice = _place.IsService ? "Run this command with sudo, or choose" : "Choose";
            throw new SerfException($"cannot write to {path}: {Errno.Text(failure)}. {advice} a directory with -dir");
        }
    }

    // Only the inviter's response may tell that the node is ephemeral, and a setting cannot be turned off again.
    private AgentConfig Planned()
    {
        AgentConfig planned = new();
        planned.Merge(Config);
        if (!Config.Has(Settings.Ephemeral) && !_existing.Has(Settings.Ephemeral)
            && !_existing.TurnsOff(Settings.ReturnsAfterStop))
        {
            planned.Add(Settings.ReturnsAfterStop, true);
        }

        return planned;
    }

    private void Suggest(TextSetting setting, string value) => Config.Add(setting, _existing.Has(setting) ? "" : value);

    private static void ThrowIfOverridden(AgentConfig files, TextSetting setting, string value)
    {
        if (files.Has(setting) && files.Get(setting) != value)
        {
            throw new SerfException(
                $"{setting.Key} must be {GoText.Quote(value)}, but a file sets another value"
                + $"{files.PlaceOf(setting)}. Remove it there, and repeat this command");
        }
    }
}
