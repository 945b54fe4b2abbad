using System;
using System.Collections.Generic;
using System.IO;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Linux.Interop;
using Serf.Linux.Portable;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Node;

namespace Serf.Setup.Service;

/// <summary>
/// Switches the machine's service between its sandbox and root (<c>docs/security.md#running-as-root</c>). Signatures
/// are required before the drop-in exists and until it is gone, so an interrupted switch leaves no open root agent.
/// </summary>
internal static class RootMode
{
    public const string NeedsSigner = "-root needs a signer, because it makes the node refuse all unsigned events";

    // Sorts before the override.conf of `systemctl edit`.
    public const string DropInPath = ServiceUnit.DropIns + "/10-root.conf";

    /// <summary>Undoes each restriction of dist/serf.service. The umask stays for the agent's own files.</summary>
    public const string DropIn = """
        # Written by 'serf install -root'. To return to the sandbox, run 'serf install -root=false'.
        [Service]
        User=root
        Group=root
        Environment=SERF_HANDLER_UMASK=022
        CapabilityBoundingSet=~
        NoNewPrivileges=no
        ProtectSystem=no
        ProtectHome=no
        PrivateTmp=no
        PrivateDevices=no
        ProtectClock=no
        ProtectControlGroups=no
        ProtectHostname=no
        ProtectKernelLogs=no
        ProtectKernelModules=no
        ProtectKernelTunables=no
        ProtectProc=default
        LockPersonality=no
        RemoveIPC=no
        RestrictAddressFamilies=
        RestrictNamespaces=no
        RestrictRealtime=no
        RestrictSUIDSGID=no
        SystemCallArchitectures=
        SystemCallFilter=

        """;

    public static bool IsOn => ServiceFiles.Exists(DropInPath);

    /// <summary>Whether <see cref="TurnOn"/> would replace the drop-in of an earlier release.</summary>
    public static bool IsOutdated => IsOn && ServiceFiles.Read(DropInPath) != DropIn;

    private static string Directory => NodePlace.Service.ConfigDirectory;

    private static string RulePath => $"{Directory}/{RootReview.FileName}";

    /// <param name="needsSigner">False for a node that is root already, and may have lost its last signer.</param>
    /// <exception cref="SerfException">The node must not run as root.</exception>
    public static void Check(AgentOptions options, bool needsSigner)
    {
        if (!(options.Config.Has(Settings.KeyringFile) || options.Config.Has(Settings.EncryptKey))
            || !options.Get(Settings.EncryptVerifyIncoming) || !options.Get(Settings.EncryptVerifyOutgoing))
        {
            throw new SerfException("-root needs full encryption. On a new node, use 'serf init -service -root' or "
                + "'serf join -service -root'; otherwise see \"Encrypt a running cluster\" in the security page");
        }

        RootReview.ThrowIfAllOpen(options.Config);
        if (needsSigner && options.SignerListings.Count == 0)
        {
            throw new SerfException(NeedsSigner + ". Run 'serf init' or 'serf join' again, with -signer");
        }
    }

    /// <summary>Also lets people who were added since sign events.</summary>
    public static void TurnOn()
    {
        ServiceFiles.Write(RulePath, TextOf([], signsEvents: true));
        RewriteSigners(signsEvents: true);
        Needrestart.ExemptAgent();
        ServiceFiles.Write(DropInPath, DropIn);
    }

    public static void TurnOff(ServiceManager manager)
    {
        ServiceFiles.Remove(DropInPath);
        Needrestart.RemoveExemption();
        manager.Require("daemon-reload");
        if (ServiceFiles.Exists(RulePath))
        {
            RewriteSigners(signsEvents: false);
            ServiceFiles.Remove(RulePath);
        }
    }

    /// <summary>Says who has root here, and what runs without a signature.</summary>
    public static void Describe(AgentOptions options, CliContext context)
    {
        List<string> people = [];
        foreach (SignerListing listing in options.SignerListings)
        {
            if (listing.IsForCommands && !people.Contains(listing.Signer.Name))
            {
                people.Add(listing.Signer.Name);
            }
        }

        string who = people.Count == 0 ? "Handlers run" : string.Join(", ", people) + " may run any command";
        string exception = options.Signers.OpenNames.Count == 0 ? "" : ", except for the open names";
        context.Output.Write($"{who} here, as root. Events and queries must be signed{exception}.\n");
        RootReview.Of(options, [Directory]).ForEach(warning => context.Error.Write($"==> {warning.Line}\n"));
    }

    /// <summary>Adds keys to a file that has only what the setup writes, for the same person.</summary>
    /// <param name="isOwn">Whether an entry is that person's.</param>
    public static bool TryAddSigners(string path, List<string> added, Predicate<string> isOwn) =>
        TryRewrite(path, false, entries => entries.TrueForAll(isOwn) ? TextOf([.. entries, .. added], false) : null)
        || TryRewrite(path, true, entries => entries.TrueForAll(isOwn) ? TextOf([.. entries, .. added], true) : null);

    /// <summary>Whether the setup has written the file, and deleting it opens no event to unsigned senders.</summary>
    public static bool IsFileOfPerson(string path)
    {
        bool hasRule = ServiceFiles.Exists($"{Path.GetDirectoryName(path)}/{RootReview.FileName}");
        return Path.GetFileName(path).StartsWith("run-signer-", StringComparison.Ordinal)
            && (EntriesOf(path, signsEvents: false) is not null
                || (hasRule && EntriesOf(path, signsEvents: true) is not null));
    }

    /// <summary>Removes the other keys from a file that passes <see cref="IsFileOfPerson"/>.</summary>
    public static void KeepSigners(string path, Predicate<string> stays)
    {
        bool signsEvents = EntriesOf(path, signsEvents: true) is not null;
        List<string> rest = EntriesOf(path, signsEvents)!.FindAll(stays);
        if (rest.Count == 0)
        {
            ServiceFiles.Remove(path);
            return;
        }

        SetupFiles.Write(path, ByteText.ToBytes(TextOf(rest, signsEvents)), ServiceFiles.Readable);
    }

    // Each person stays in one file, so that deleting it takes all rights away. A file with more in it than the setup
    // writes is the operator's.
    public static void RewriteSigners(bool signsEvents)
    {
        foreach (string path in NodePlace.Service.SignerFiles())
        {
            _ = TryRewrite(path, !signsEvents, entries => TextOf(entries, signsEvents));
        }
    }

    /// <param name="signsEvents">The form that the file must have now.</param>
    /// <param name="change">Returns the new content for the file's entries, or null.</param>
    private static bool TryRewrite(string path, bool signsEvents, Func<List<string>, string?> change)
    {
        if (Libc.TryStat(path, followsLinks: false, out FileStat stat) && stat.IsRegular
            && EntriesOf(path, signsEvents) is { } entries && change(entries) is { } text)
        {
            ServiceFiles.Write(path, ByteText.ToBytes(text), stat.Permissions, stat);
            return true;
        }

        return false;
    }

    /// <returns>Null unless the file has just what the setup writes in this form.</returns>
    private static List<string>? EntriesOf(string path, bool signsEvents) =>
        ConfigFile.Load(path, new ConfigWarnings(isCheck: false)) is [AgentConfig file]
        && file.Get(Settings.RunSigners) is { Count: > 0 } entries
        && file.ToJson() == ConfigOf([.. entries], signsEvents).ToJson()
            ? [.. entries]
            : null;

    private static AgentConfig ConfigOf(List<string> entries, bool signsEvents)
    {
        AgentConfig config = new();
        config.Add(Settings.RunSigners, entries);
        if (signsEvents)
        {
            config.Add(Settings.Signers, new(StringComparer.Ordinal) { ["*"] = entries });
        }

        return config;
    }

    /// <summary>The content of a person's file.</summary>
    public static string TextOf(List<string> entries, bool signsEvents) => ConfigOf(entries, signsEvents).ToFile();
}
