using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Linux.Interop;
using Serf.Primitives.Text;

namespace Serf.Cli.Kept;

/// <summary>Finds the remembered version that the user means, and prepares its next rollout.</summary>
internal sealed class VersionChoice(KeptStatus status)
{
    /// <exception cref="CommandException">The name is not kept.</exception>
    public static KeptStatus Find(List<KeptStatus> statuses, string name)
    {
        statuses = statuses.FindAll(static one => !one.IsDeleted);
        List<string> names = statuses.ConvertAll(static one => one.Name.ToString());
        return statuses.Find(one => one.Name.ToString() == name)
            ?? throw new CommandException(VisibleText.Of($"Error: '{name}' is not kept{Hint.Meant(name, names)}"));
    }

    /// <exception cref="CommandException">No such version is remembered.</exception>
    public RememberedVersion Named(string version)
    {
        if (status.Versions.Find(one => status.NameOf(one) == version) is { } found)
        {
            return found;
        }

        string known =
            status.Versions.Count == 0 ? "none" : string.Join(", ", status.Versions.ConvertAll(status.NameOf));
        throw new CommandException(
            VisibleText.Of($"Error: {status.Name} has no version '{version}'. It remembers: {known}"));
    }

    /// <returns>The version that undoes the last deploy; null if that is done already.</returns>
    /// <exception cref="CommandException">There is nothing to go back to.</exception>
    public RememberedVersion? BeforeLastDeploy()
    {
        if (status.Versions.Find(one => one.Serial == status.UndoSerial) is { } found)
        {
            return found;
        }

        return status.Record is { Details.IsRollback: true }
            ? null
            : throw new CommandException(VisibleText.Of($"Error: no earlier version of '{status.Name}' is kept"));
    }

    /// <summary>Sets the defaults of the flags to what the version remembers.</summary>
    /// <param name="key">Will sign the version; null for none.</param>
    /// <param name="target">The nodes that are to run it.</param>
    /// <exception cref="CommandException">The signature would make a forged record valid.</exception>
    public WantedVersion Prepare(RememberedVersion version, EventTarget target, VersionFlags flags, SigningKey? key)
    {
        UserEvent record = version.Record;
        if (key is not null && version.Signer.Length == 0 && !IsSignedBy(record, key))
        {
            throw new CommandException(VisibleText.Of(
                $"Error: {version.Label} is signed neither by this key nor by one of the agent's signers. Connect to a "
                + "node that lists its signer, or send it again with "
                + (record.IsDeploy ? "its command and files" : "serf event -keep")));
        }

        KeptDetails details = record.Details ?? new();
        flags.Rollout.SetDefaults(details.Batch, details.Pause);
        if (record.Files is { } files)
        {
            target = target.With(files);
        }

        if (record.IsDeploy)
        {
            target = target.With(EventTarget.In(record.WholeTarget).Command!);
        }

        byte[]? payload = record.Payload is [] ? null : record.Payload;
        return new(status.Name, payload, target, details with { IsRollback = false });
    }

    private static bool IsSignedBy(UserEvent record, SigningKey key) => record.Signature is { } signature
        && Sodium.Verify(key.PublicKey, signature.Message(record.Content), signature.Proof);
}
