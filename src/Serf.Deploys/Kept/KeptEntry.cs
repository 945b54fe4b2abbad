using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Deploys.Kept;

/// <summary>What a node knows about one kept name.</summary>
internal sealed class KeptEntry(ByteString name)
{
    /// <summary>With the name: the tag whose value is the version that a node has.</summary>
    public const string TagPrefix = "kept.";

    /// <summary>The tag that lists the names whose last run has failed on a node.</summary>
    public const string FailedTag = "kept-failed";

    /// <summary>The tag that lists the names whose kept version has a signer that a node does not accept.</summary>
    public const string RefusedTag = "kept-refused";

    public const int NameSizeMax = 64;

    public const int TagsSizeMax = Limits.MetaSizeMax - 32;

    public const int VersionCountMax = 5;

    public ByteString Name => name;

    /// <summary>The latest record of each content since the last deletion. The kept one comes first.</summary>
    public List<UserEvent> Versions { get; } = [];

    /// <summary>Null for none.</summary>
    public UserEvent? Deletion { get; private set; }

    /// <summary>The latest attempt that is no rollback, whether it has succeeded or not; null for none.</summary>
    public UserEvent? LastDeploy { get; private set; }

    /// <summary>The latest attempt of a rollback; null for none.</summary>
    public UserEvent? LastRollback { get; private set; }

    /// <summary>Null if nothing is kept.</summary>
    public UserEvent? Record => Versions.Count > 0 ? Versions[0] : null;

    /// <summary>The version before the kept one; null for none.</summary>
    public UserEvent? Before => Versions.Count > 1 ? Versions[1] : null;

    /// <summary>The versions whose files are never dropped.</summary>
    public IEnumerable<UserEvent> Needed => Versions.Take(2);

    /// <summary>The latest record or deletion; null before the first rollout has succeeded.</summary>
    public UserEvent? Latest => Record ?? Deletion;

    /// <summary>The latest attempt, if no record has followed it; otherwise null.</summary>
    public UserEvent? OpenAttempt => LastAttempt?.Keep!.Serial > Serial ? LastAttempt : null;

    /// <summary><see cref="LastDeploy"/>, if no version has its content; otherwise null.</summary>
    public UserEvent? NeverKept => LastDeploy is { } last && Find(ContentHash.OfVersion(last)) is null ? last : null;

    /// <summary>The open attempt, if this node has its version, and so the files to finish it; else null.</summary>
    public UserEvent? OwnTrial => OpenAttempt is { } tried && ContentHash.OfVersion(tried) == Content ? tried : null;

    /// <summary><see cref="LastDeploy"/>, if a rollback has followed it; otherwise null.</summary>
    public UserEvent? Undone =>
        Record is { Details.IsRollback: true } && LastDeploy?.Keep!.Serial < Serial ? LastDeploy : null;

    /// <summary>The latest rollout that has begun with another content than the kept one.</summary>
    public ulong BegunSerial { get; set; }

    /// <summary>The content of an unfinished rollout, or of a canary since the record; otherwise 0.</summary>
    public ulong BegunContent { get; set; }

    /// <summary>The content of this node's last successful run, to find its label; 0 for none.</summary>
    public ulong Content { get; set; }

    /// <summary>The label of <see cref="Content"/>.</summary>
    public string Label { get; set; } = "";

    /// <inheritdoc cref="KeptName.SerialAtStart"/>
    public ulong SerialAtStart { get; set; }

    public ulong Serial => Latest?.Keep!.Serial ?? 0;

    /// <summary>The highest serial of any step.</summary>
    public ulong NewestSerial => Math.Max(Math.Max(Serial, BegunSerial), LastAttempt?.Keep!.Serial ?? 0);

    /// <summary>Null if only a batch is known.</summary>
    public bool? IsDeploy => (Record ?? OpenAttempt)?.IsDeploy;

    public bool IsUnfinished => BegunSerial > Serial;

    public bool IsDeleted => Record is null && !IsUnfinished;

    private UserEvent? LastAttempt => LastRollback is { } back && IsLater(back, LastDeploy) ? back : LastDeploy;

    /// <summary>The tags leave room for the node's release and lifetime.</summary>
    public static bool Fits(Tags tags) => TagsCodec.Encode(tags, SerfOptions.ProtocolVersionMax).Length <= TagsSizeMax;

    /// <summary>The version as tags show it. An event's is its payload, or a hash if that is no short word.</summary>
    public static string LabelOf(UserEvent userEvent)
    {
        if (userEvent.IsDeploy)
        {
            return userEvent.Details!.Label;
        }

        return KeptDetails.IsLabel(userEvent.Payload)
            ? ByteString.Copy(userEvent.Payload).ToString()
            : HashLabelOf(ContentHash.OfVersion(userEvent));
    }

    /// <summary>Tells a version from others with the same label.</summary>
    public static string FullLabelOf(string label, ulong content) => label + HashLabelOf(content)[..7];

    /// <inheritdoc cref="KeptDetails.FirstSerial"/>
    public static ulong FirstSerialOf(UserEvent record) => record.Details?.FirstSerial ?? record.Keep!.Serial;

    /// <summary>The label of a content that this node has. Only the kept content gets the kept label.</summary>
    public string LabelOf(ulong content)
    {
        if (Record is { } record && ContentHash.OfVersion(record) == content)
        {
            return LabelOf(record);
        }

        if (content != Content)
        {
            return Find(content) is { } version ? Distinguished(LabelOf(version), content) : HashLabelOf(content);
        }

        return Distinguished(Label, content);
    }

    /// <returns>Null unless a version with this content is remembered.</returns>
    public UserEvent? Find(ulong content) => Versions.Find(one => ContentHash.OfVersion(one) == content);

    /// <returns>What has come after the rollout of this step, and ends it; null for nothing.</returns>
    public string? ReplacementOf(KeepMark step)
    {
        if (step.Serial < Serial)
        {
            return $"a later rollout of '{name}' is kept, or was deleted";
        }

        // A deploy that waits may never see the claim of a rollback, whose client can end within a second.
        if (step.Step == KeepStep.Batch && step.Serial < LastRollback?.Keep!.Serial)
        {
            return $"a later rollback of '{name}' has taken over";
        }

        return null;
    }

    public bool Has(EventId id) => Versions.Exists(one => one.Id == id)
        || Deletion?.Id == id || LastDeploy?.Id == id || LastRollback?.Id == id;

    /// <summary>Takes a record, a deletion or an attempt. The result does not depend on their order.</summary>
    /// <returns>Whether it was new.</returns>
    public bool Add(UserEvent step)
    {
        Invariant.Holds(step.IsKeptRecord && step.Name == name);
        if (!IsLater(step, Deletion))
        {
            return false;
        }

        UserEvent? latest = Latest;
        bool isNew = step.Keep!.Step switch
        {
            KeepStep.Deletion => AddDeletion(step),
            KeepStep.Attempt => AddAttempt(step),
            _ => AddVersion(step),
        };
        Invariant.Holds(Serial >= (latest?.Keep!.Serial ?? 0), "the serial of a name never falls");
        if (Latest != latest && !IsUnfinished)
        {
            BegunContent = 0;
        }

        return isNew;
    }

    /// <summary>Asserts that a rollback leads to an earlier version with another content.</summary>
    public void Verify()
    {
        Invariant.Holds(Versions.Count <= VersionCountMax);
        Invariant.Holds(LastDeploy is null || IsLater(LastDeploy, Deletion), "a deletion ends earlier attempts");
        Invariant.Holds(LastRollback is null || IsLater(LastRollback, Deletion), "a deletion ends earlier attempts");
        for (int index = 0; index < Versions.Count; index++)
        {
            UserEvent version = Versions[index];
            Invariant.Holds(IsLater(version, Deletion), "a deletion replaces all earlier versions");
            Invariant.Holds(index == 0 || IsLater(Versions[index - 1], version));
            Invariant.Holds(Find(ContentHash.OfVersion(version)) == version, "a content has one record");
        }
    }

    private static string HashLabelOf(ulong content) => "#" + content.ToString("x12", CultureInfo.InvariantCulture);

    private static bool IsLater(UserEvent one, UserEvent? other) => other is null
        || EventId.Compare(new(one.Keep!.Serial, one.Id.Hash), new(other.Keep!.Serial, other.Id.Hash)) > 0;

    private string Distinguished(string label, ulong content) =>
        Record is { } record && LabelOf(record) == label ? FullLabelOf(label, content) : label;

    private bool AddDeletion(UserEvent deletion)
    {
        Deletion = deletion;
        Versions.RemoveAll(one => !IsLater(one, deletion));
        if (LastDeploy is not null && !IsLater(LastDeploy, deletion))
        {
            LastDeploy = null;
        }

        if (LastRollback is not null && !IsLater(LastRollback, deletion))
        {
            LastRollback = null;
        }

        return true;
    }

    private bool AddAttempt(UserEvent attempt)
    {
        bool isRollback = attempt.Details is { IsRollback: true };
        if (!IsLater(attempt, isRollback ? LastRollback : LastDeploy))
        {
            return false;
        }

        if (isRollback)
        {
            LastRollback = attempt;
        }
        else
        {
            LastDeploy = attempt;
        }

        return true;
    }

    private bool AddVersion(UserEvent record)
    {
        UserEvent? same = Find(ContentHash.OfVersion(record));
        int place = Versions.FindLastIndex(one => IsLater(one, record)) + 1;
        if (!IsLater(record, same) || place == VersionCountMax)
        {
            return false;
        }

        Versions.Insert(place, record);
        if (same is not null)
        {
            Versions.Remove(same);
        }
        else if (Versions.Count > VersionCountMax)
        {
            Versions.RemoveAt(VersionCountMax);
        }

        return true;
    }
}
