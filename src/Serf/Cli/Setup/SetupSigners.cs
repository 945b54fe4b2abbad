using System;
using System.Collections.Generic;
using Serf.Agent.Invites;
using Serf.Agent.Signing;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Wire.Crypto;

namespace Serf.Cli.Setup;

/// <summary>Decides who may use <c>serf run</c> on a new node, and tells the operator.</summary>
/// <param name="own">The entries from <c>-signer</c>.</param>
internal sealed class SetupSigners(List<string> own, CliContext context)
{
    private const string Advice = " To add signers, see \"Commands\" in the manual's security page.";

    private List<string> _inherited = [];
    private string _note = "";

    public bool HasOwn => own.Count > 0;

    /// <summary>A public key looks like a gossip key, and its file is readable by all.</summary>
    public void ThrowIfIn(Keyring keyring)
    {
        if (own.ConvertAll(Signer.Of).Find(signer => keyring.Has(signer.Key.Span)) is { } wrong)
        {
            throw new SerfException($"-signer: the key of {wrong.Name} is a gossip key. "
                + "Make a signing key with 'serf keygen -sign=PATH'");
        }
    }

    /// <summary>Takes over the inviter's list.</summary>
    /// <param name="admission">Null if the inviter has not answered.</param>
    public void Inherit(AdmissionResponse? admission)
    {
        _inherited = admission?.Signers ?? [];
        int missing = (admission?.SignerCount ?? 0) - _inherited.Count;
        _note = admission?.SignerCount switch
        {
            null => "The inviting node could not be asked for its run_signers again." + Advice,
            < 0 => "The inviting node runs a Serf without 'serf run', so no signers were taken over." + Advice,
            > AdmissionResponse.SignerCountMax and int count when _inherited.Count == 0 =>
                $"The inviting node has {count} run_signers, but passes on at most "
                + $"{AdmissionResponse.SignerCountMax}, so none were taken over." + Advice,
            _ when missing > 0 =>
                $"{missing} of the inviting node's run_signers need a newer Serf, and were not taken over.",
            _ => "",
        };
    }

    /// <summary>Writes the files, and names everyone whom the node now allows, also through other files.</summary>
    /// <param name="isRoot">Whether the agent will run as root.</param>
    public void Write(SetupFiles files, bool isRoot)
    {
        files.WriteSigners([.. own, .. _inherited]);
        context.Output.Write(_note.Length > 0 ? _note + "\n" : "");
        List<SignerListing> listings = files.Load().SignerListings.FindAll(static listing => listing.IsForCommands);
        if (listings.Count == 0)
        {
            return;
        }

        context.Output.Write("With 'serf run', these people can run any command on this node, as "
            + (isRoot ? "root:\n" : "the agent's user:\n"));
        bool hasOthers = false;
        foreach (SignerListing listing in listings)
        {
            bool isUsual = listing.Place.Contains(files.SignerPath(listing.Signer.Name), StringComparison.Ordinal);
            hasOthers |= !isUsual;
            string source = files.Had(listing.Signer.Key) || !isUsual ? listing.Place
                : own.Contains(listing.Text) ? ""
                : " (from the inviting node)";
            context.Output.Write($"  {listing.Text}{source}\n");
        }

        context.Output.Write("To take that right away, delete the person's " + files.SignerPath("NAME")
            + (hasOthers ? " and their keys in the files above," : "") + " and run 'serf reload'.\n");
    }
}
