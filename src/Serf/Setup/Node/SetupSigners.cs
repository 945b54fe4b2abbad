using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cluster.Signing;
using Serf.Deploys.Agent;
using Serf.Formats.Text;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;
using Serf.Setup.Service;
using Serf.Wire.Crypto;

namespace Serf.Setup.Node;

/// <summary>Decides who may use <c>serf run</c> on a new node, and tells the operator.</summary>
/// <param name="own">The entries from <c>-signer</c>.</param>
/// <param name="removed">The values of <c>-remove-signer</c>: names, or the comments of keys.</param>
internal sealed class SetupSigners(List<string> own, List<string> removed, CliContext context)
{
    private const string Advice = " To add signers, see \"Commands\" in the manual's security page.";

    // To let any name stand for such a key would also accept a misspelt name of a present signer.
    private const string UnnamedAdvice =
        "An earlier release has removed keys here, and has kept no names. If you mean one of those, drop the flag. ";

    private readonly List<(string Name, string Path)> _removals = [];
    private readonly List<SignerListing> _lost = [];
    private readonly List<SignerListing> _listed = [];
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

    /// <summary>Finds the files of the people to remove, and changes nothing.</summary>
    /// <exception cref="SerfException">One of them would keep a right through a file of the operator.</exception>
    public void PlanRemoval(NodePlace place)
    {
        if (removed.Count == 0)
        {
            return;
        }

        ConfigWarnings warnings = new(isCheck: false);
        List<(string Path, List<SignerListing> Listings)> files = ConfigFile.PathsIn(place.ConfigDirectory, warnings)
            .ConvertAll(path => (path, SignerListing.In(ConfigFile.Load(path, warnings)[0])));
        files.ForEach(file => _listed.AddRange(file.Listings));
        foreach (string name in removed.SelectMany(word => NamesFor(word, _listed)).Distinct())
        {
            foreach ((string path, List<SignerListing> listings) in files)
            {
                if (listings.Find(listing => listing.Signer.Name == name) is not { } found)
                {
                    continue;
                }

                if (!listings.TrueForAll(listing => listing.Signer.Name == name) || !RootMode.IsFileOfPerson(path))
                {
                    throw new SerfException($"-remove-signer: {name} is in a file of yours{found.Place}. Remove the "
                        + "key there, and repeat this command. Nothing was changed");
                }

                _removals.Add((name, path));
                _lost.AddRange(listings.FindAll(
                    listing => !own.Exists(entry => Signer.Of(entry).Key == listing.Signer.Key)));
            }
        }
    }

    /// <summary>Whoever mistypes a name believes that the person is gone. Follows <see cref="PlanRemoval"/>.</summary>
    /// <param name="admission">Null unless the node is about to take over its inviter's lists.</param>
    /// <exception cref="SerfException">A name to remove is nobody's, and never was.</exception>
    public void ThrowIfUnknown(SetupFiles files, AdmissionResponse? admission)
    {
        // A new server has never had a person who was removed before it joined.
        if (removed.Count == 0 || DeployStep.OfThisProcess(context.Environment) is { IsReplay: true })
        {
            return;
        }

        List<SignerListing> known = [.. _listed, .. ListingsOf(admission?.Signers ?? [])];
        RemovedSigners earlier = admission?.Removed ?? RemovedSigners.Load(files.KeyringPath);
        if (removed.Find(word => NamesFor(word, known).Count == 0 && !earlier.HasName(word)) is { } unknown)
        {
            string names = string.Join(", ", known.Select(static listing => listing.Signer.Name).Distinct());
            throw new SerfException(
                $"-remove-signer: this node has no signer {GoText.Quote(SecretMask.Text(unknown))}. "
                + (names.Length > 0 ? $"Its signers are: {names}. " : "")
                + (earlier.HasUnnamedKeys ? UnnamedAdvice : "") + "Nothing was changed");
        }
    }

    /// <param name="agent">Null if none runs.</param>
    public void WarnOfKeptVersions(RpcClient? agent)
    {
        if (_lost.Count > 0)
        {
            KeptSigners.Warn(KeptSigners.Read(agent), _lost, isDryRun: false, context);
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
    /// <param name="hasNewRights">The node is new, or runs as root from now on.</param>
    /// <param name="isBrief">Flags that have changed nothing are no news.</param>
    public void Write(SetupFiles files, bool isRoot, bool hasNewRights, bool isBrief)
    {
        Readmission readmission = new(files, context);
        List<string> declined = [.. removed.SelectMany(word => NamesFor(word, ListingsOf(_inherited)))];
        List<string> admitted =
            [.. readmission.Filter(own), .. _inherited.FindAll(entry => !declined.Contains(Signer.Of(entry).Name))];
        List<Signer> lost = _lost.ConvertAll(static listing => listing.Signer);
        lost.AddRange(_inherited.ConvertAll(Signer.Of).FindAll(signer => declined.Contains(signer.Name)));
        readmission.Record(lost, admitted, removed, isWholeList: false);
        foreach ((string name, string path) in _removals)
        {
            ServiceFiles.Remove(path);
            context.Output.Write($"Removed the signer {name}: {path}\n");
        }

        files.WriteSigners(admitted);
        context.Output.Write(_note.Length > 0 ? _note + "\n" : "");
        List<SignerListing> listings = files.Load().SignerListings.FindAll(static listing => listing.IsForCommands);
        if (listings.Count == 0)
        {
            return;
        }

        // The list would bury a change that has nothing to do with it.
        bool isAsked = isBrief
            ? _removals.Count > 0 || !own.TrueForAll(entry => files.Had(Signer.Of(entry).Key))
            : own.Count + removed.Count > 0;
        if (!hasNewRights && !isAsked)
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
                : own.Exists(entry => Signer.Of(entry) == listing.Signer) ? ""
                : " (from the inviting node)";
            context.Output.Write($"  {listing.Text}{source}\n");
        }

        context.Output.Write("To take that right away here, run 'serf init' with -remove-signer=NAME"
            + (hasOthers ? ", after you have removed the person's keys from your own files.\n" : ".\n")
            + (isRoot ? "For all servers, see \"Add and remove people\" in the guide.\n" : ""));
    }

    /// <returns>The people whom a value of <c>-remove-signer</c> names.</returns>
    private static List<string> NamesFor(string word, List<SignerListing> listings)
    {
        List<SignerListing> named = listings.FindAll(one => one.Signer.Name == word);
        if (named.Count == 0 && word.Length > 0)
        {
            named = listings.FindAll(one => one.Comment == word);
        }

        // An invite passes no comments on, and earlier releases have kept none.
        if (named.Count == 0 && !word.Contains(' ', StringComparison.Ordinal))
        {
            named = listings.FindAll(
                one => one.Comment.Length == 0 && one.Signer.Name == SignerArgument.NameInComment(word));
        }

        return [.. named.Select(static one => one.Signer.Name).Distinct()];
    }

    private static List<SignerListing> ListingsOf(List<string> entries) =>
        entries.ConvertAll(static entry => new SignerListing("", Signer.Of(entry), entry, ""));
}
