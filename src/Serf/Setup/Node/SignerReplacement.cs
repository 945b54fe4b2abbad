using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cluster.Signing;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Rpc.Protocol;
using Serf.Setup.Service;

namespace Serf.Setup.Node;

/// <summary>The steps of <c>serf init -only-signers</c> (<c>docs/security.md#add-and-remove-people</c>).</summary>
/// <param name="entries">The whole new <c>run_signers</c>. It is not empty.</param>
internal sealed class SignerReplacement(NodePlace place, List<string> entries, CliContext context)
{
    private List<Signer> _wanted = [];

    public void Run(bool isDryRun)
    {
        using SetupFiles files = SetupFiles.OfNode(place);
        AgentOptions options = files.LoadAsAgent(context);
        Readmission readmission = new(files, context);
        entries = readmission.Filter(entries);
        _wanted = entries.ConvertAll(Signer.Of);
        ThrowIfGossipKey(options);
        if (entries.Count == 0)
        {
            throw new SerfException("all keys of the list were removed, so nobody would be left. Nothing was changed");
        }

        List<SignerListing> listed = options.SignerListings.FindAll(static listing => listing.IsForCommands);
        List<string> paths = FilesToChange(listed);
        using RpcClient? agent = LocalAgent.TryConnect(options);
        if (context.Environment("SERF_SELF_NAME") is { } node && node != agent?.OwnName())
        {
            throw new SerfException($"the agent that has started this command is not that of {place.ConfigDirectory}. "
                + "Name its directory with -dir. Nothing was changed");
        }

        // The version of the deploy that runs this command is about to be replaced.
        List<KeptStatus> statuses = KeptSigners.Read(agent);
        string? running = context.Environment("SERF_USER_EVENT");
        KeptStatus? own = statuses.Find(status => status.Name.ToString() == running);
        ThrowIfLockedOut(listed, own);
        KeptSigners.Warn(
            statuses.FindAll(status => status.Name.ToString() != running),
            options.SignerListings.FindAll(listing => !HasKey(listing.Signer) && paths.Contains(FileOf(listing))),
            isDryRun,
            context);
        if (isDryRun)
        {
            NameChanges(listed, "Would remove", "Would add");
            context.Output.Write("Nothing was changed.\n");
            return;
        }

        List<Signer> lost = listed.ConvertAll(static listing => listing.Signer).FindAll(signer => !HasKey(signer));
        readmission.Record(lost, entries, names: [], isWholeList: true);
        paths.ForEach(path => RootMode.KeepSigners(path, entry => _wanted.Contains(Signer.Of(entry))));
        files.WriteSigners(entries);
        if (place.IsService && RootMode.IsOn)
        {
            RootMode.RewriteSigners(signsEvents: true);
        }

        NameChanges(listed, "Removed", "Added");
        Reload(agent);
    }

    private bool HasKey(Signer signer) => _wanted.Exists(wanted => wanted.Key == signer.Key);

    private void ThrowIfGossipKey(AgentOptions options)
    {
        if (KeyRenewal.KeyringOf(options) is { } keyring
            && _wanted.Find(signer => keyring.Has(signer.Key.Span)) is { } wrong)
        {
            throw new SerfException($"the key of {wrong.Name} is a gossip key. Make a signing key with "
                + "'serf keygen -sign=PATH'. Nothing was changed");
        }
    }

    /// <returns>Empty for a file of the operator.</returns>
    private string FileOf(SignerListing listing) => place.SignerFiles()
        .Find(path => listing.Place.Contains(path, StringComparison.Ordinal) && RootMode.IsFileOfPerson(path)) ?? "";

    private List<string> FilesToChange(List<SignerListing> listed)
    {
        List<string> paths = [];
        foreach (SignerListing listing in listed.FindAll(listing => !_wanted.Contains(listing.Signer)))
        {
            string path = FileOf(listing);
            if (path.Length == 0 && !HasKey(listing.Signer))
            {
                throw new SerfException($"{listing.Signer.Name} is in a file of yours{listing.Place}. Remove the key "
                    + "there, and repeat this command. Nothing was changed");
            }

            if (path.Length > 0 && !paths.Contains(path))
            {
                paths.Add(path);
            }
        }

        return paths;
    }

    // The node would refuse the rest of the rollout, its record, and the command that corrects the list.
    private void ThrowIfLockedOut(List<SignerListing> listed, KeptStatus? deploy)
    {
        string? sender = context.Environment("SERF_SIGNER");
        List<SignerListing> keys = listed.FindAll(listing => listing.Signer.Name == sender);

        // A person may have several keys, and only a deploy tells which one has signed.
        if (deploy?.Attempt is { } attempt && attempt.Serial == deploy.Serial && attempt.Signer == sender)
        {
            keys = keys.FindAll(listing => KeptSigners.HasSigned(listing.Signer, attempt.Record));
        }

        if (keys.Count > 0 && !keys.Exists(listing => HasKey(listing.Signer)))
        {
            throw new SerfException($"the list lacks the key with which {sender} has signed this command. Add that "
                + "key, or sign with one that stays. Nothing was changed");
        }
    }

    private void NameChanges(List<SignerListing> listed, string removed, string added)
    {
        foreach (SignerListing listing in listed.FindAll(listing => !HasKey(listing.Signer)))
        {
            context.Output.Write($"{removed} {listing.Text}\n");
        }

        foreach (string entry in entries)
        {
            ByteString key = Signer.Of(entry).Key;
            if (!listed.Exists(listing => listing.Signer.Key == key))
            {
                context.Output.Write($"{added} {SignerArgument.Bare(entry)}\n");
            }
        }
    }

    private void Reload(RpcClient? agent)
    {
        if (agent is null)
        {
            context.Output.Write("The agent is not running, and will read the list at its start.\n");
            return;
        }

        // A partial reload has applied the signers.
        if (agent.Reload() is { Result: ReloadReply.Failed })
        {
            throw new SerfException("the list is written, but the agent rejects its configuration, and still has the "
                + "earlier signers. 'serf reload' names the cause");
        }

        context.Output.Write($"The list is in effect, with {entries.Count} {(entries.Count == 1 ? "key" : "keys")}.\n");
    }
}
