using System;
using System.Collections.Generic;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cluster.Signing;
using Serf.Deploys.Agent;
using Serf.Primitives;
using Serf.Setup.Service;

namespace Serf.Setup.Node;

/// <summary>Decides whether a removed key may return (<c>docs/protocol/invites.md#removed-signers</c>).</summary>
internal sealed class Readmission(SetupFiles files, CliContext context)
{
    private readonly RemovedSigners _removed = RemovedSigners.Load(files.KeyringPath);
    private readonly DeployStep? _step = DeployStep.OfThisProcess(context.Environment);

    /// <summary>Replaces the node's list.</summary>
    public static void Save(SetupFiles files, RemovedSigners removed)
    {
        string path = files.KeyringPath + RemovedSigners.Suffix;
        if (removed.IsEmpty)
        {
            ServiceFiles.Remove(path);
            return;
        }

        SetupFiles.Write(path, removed.ToFile());
    }

    /// <returns>Those of the entries that the node may list. Each removed key among the entries is named.</returns>
    public List<string> Filter(List<string> entries)
    {
        if (_removed.Flaw is { } flaw)
        {
            context.Error.Write($"Warning: {flaw}\n");
        }

        return entries.FindAll(entry => Admits(Signer.Of(entry)));
    }

    /// <summary>Comes before the change itself, so that no crash forgets a removal. A failure prevents none.</summary>
    /// <param name="admitted">The result of <see cref="Filter"/>.</param>
    /// <param name="names">Further names under which people are removed.</param>
    /// <param name="isWholeList">A later version of a deploy that runs this command supersedes it.</param>
    public void Record(List<Signer> lost, List<string> admitted, List<string> names, bool isWholeList)
    {
        byte[] before = _removed.ToFile();
        ulong serial = isWholeList && _step is not null ? _step.Serial : RemovedSigners.ByHand;
        names.ForEach(_removed.AddName);
        lost.ForEach(signer => _removed.AddName(signer.Name));
        lost.ForEach(signer => _removed.Add(signer.Key, serial));
        admitted.ForEach(entry => _removed.Forget(Signer.Of(entry).Key));
        if (_removed.Flaw is not null || before.AsSpan().SequenceEqual(_removed.ToFile()))
        {
            return;
        }

        try
        {
            Save(files, _removed);
        }
        catch (SerfException exception)
        {
            context.Error.Write($"Warning: an earlier deploy could undo this change: {exception.Message}\n");
        }
    }

    private bool Admits(Signer signer)
    {
        if (_step is null || files.Had(signer.Key) || !_removed.HasSince(signer.Key, serial: 0))
        {
            return true;
        }

        // A rollback has a new serial, but old files.
        if (_step.IsRollback || (_step.IsReplay && _removed.HasSince(signer.Key, _step.Serial)))
        {
            context.Error.Write($"Warning: the key of {signer.Name} was removed, and stays out. To let it in again, "
                + "deploy a new version that lists it\n");
            return false;
        }

        context.Error.Write($"Warning: the key of {signer.Name} was removed, and this deploy lets it in again\n");
        return true;
    }
}
