using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Primitives;

namespace Serf.Deploys.Rollouts;

/// <summary>What a batch of a kept rollout would cost on a server.</summary>
internal enum Service : byte
{
    /// <summary>It serves the name, and would stop for the batch, or has yet to show that this version holds.</summary>
    Serving,

    /// <summary>It has no version of the name, but may serve something else.</summary>
    Empty,

    /// <summary>It does not answer, so it may serve, or may have died.</summary>
    Silent,

    /// <summary>It serves this very version, so the batch would start no program.</summary>
    HasVersion,

    /// <summary>It is out of service, and not through this version.</summary>
    OutOfService,

    /// <summary>It is out of service, and this version may be the cause.</summary>
    Taken,
}

/// <summary>Reads from the records and tags of the servers which version each has, and whether it serves.</summary>
internal sealed class ServiceReview(RolloutOptions options, MemberSelection selection, FleetSurvey survey)
{
    private readonly UserEvent _version = options.Version;

    // By node, the last batch that an earlier rollout of this version has sent; null until they are needed.
    private Dictionary<string, UnkeptBatch>? _earlierBatches;

    // A repeated deploy checks all servers that have the version, but a rollback leaves them alone.
    private bool MayMissCheck => options is { IsRollback: true, ChecksAfterPause: true };

    /// <summary>Brings the records up to date with the last survey.</summary>
    public IEnumerable<RolloutStep> Update(ServerTable servers)
    {
        if (options.Keeps && survey.Error is null)
        {
            List<RpcMember> selected = survey.Members.FindAll(selection.Matches);
            if (_earlierBatches is null && survey.Records.Count > 0 && (MayMissCheck || selected.Exists(MayBeTaken)))
            {
                yield return AskForEarlierBatches();
            }

            selected.ForEach(member => servers.Of(member));
            servers.All.ForEach(Update);
            foreach (ServerProgress server in servers.Where(HasEndedRunBefore))
            {
                yield return AskForRunBefore(server);
            }
        }

        servers.All.ForEach(server => server.IsAlive = survey.IsAlive(server.Name));
    }

    /// <summary>Whether the last run of the node was of this version. In doubt, it was.</summary>
    public bool HasRunVersion(string node)
    {
        if (survey.Records.GetValueOrDefault(node) is not { Last: { } last } answer)
        {
            return false;
        }

        if (answer.Version != 0)
        {
            return answer.Version == ContentHash.OfVersion(_version);
        }

        // A record that 1.21 has stored lacks the label. The tag has it, unless the node has failed.
        bool showsOther = options.Target.IsDeploy && TagOf(node).Length > 0 && !ShowsTag(node);
        return last.Mark.Content == options.Content && !showsOther;
    }

    /// <summary>The record of the node shows a success of this version, and no other is about to start.</summary>
    public bool HasInstalled(string node)
    {
        if (survey.LastOf(node) is not { State: RecordState.Ok } last || !HasRunVersion(node))
        {
            return false;
        }

        return survey.Records[node].Accepted is not { } next || next.Event.Time <= last.Mark.Event.Time;
    }

    /// <inheritdoc cref="SentBatch.Behind"/>
    public EventId? RunningEventOf(ServerProgress server) =>
        survey.LastOf(server.Name) is { State: RecordState.Running or RecordState.Unchecked } last
            ? last.Mark.Event
            : null;

    public bool ShowsTag(string node) =>
        ShortLabel.LabelsOf(_version).Any(label => ShortLabel.Means(TagOf(node), label));

    public bool FailsOtherName(RpcMember member) =>
        Array.Exists(FailedNamesOf(member), name => name != options.Name.ToString());

    /// <summary>By their tags, some of these members are meant to serve the name, and none does.</summary>
    public bool AreAllOutOfService(List<RpcMember> members)
    {
        List<RpcMember> tagged = members.FindAll(one => TagOf(MemberSelection.NameOf(one)).Length > 0);
        if (tagged.Exists(MemberSelection.IsAlive))
        {
            return false;
        }

        return tagged.Count > 0 || members.Exists(one => FailedNamesOf(one).Contains(options.Name.ToString()));
    }

    private static string[] FailedNamesOf(RpcMember member) =>
        member.Tags[ByteString.FromText(KeptEntry.FailedTag).Span].ToString()
            .Split(',', StringSplitOptions.RemoveEmptyEntries);

    // If that run has succeeded, the server was back in service when its batch began, and the batch has taken it.
    private static ReadStep AskForRunBefore(ServerProgress server)
    {
        EventId before = server.Batch!.Behind!.Value;
        server.Batch = server.Batch with { Behind = null };
        return new ReadStep(before, ReadPurpose.Internal, waits: false, (node, report) =>
        {
            if (node == server.Name && report.IsSuccess)
            {
                server.Batch = server.Batch with { Before = Service.Serving };
            }

            return false;
        });
    }

    // The rule may go on before the verdict of a batch, so it must know as soon as the batch has begun.
    private bool HasEndedRunBefore(ServerProgress server) => server.Batch is { Behind: not null } batch
        && (server.Report?.State == RunState.Ended || survey.LastOf(server.Name)?.Mark.Event == batch.Id);

    private bool HasAnswered(RpcMember member) => survey.Records.ContainsKey(MemberSelection.NameOf(member));

    private bool MayBeTaken(RpcMember member) =>
        !HasAnswered(member) || survey.LastOf(MemberSelection.NameOf(member)) is { State: not RecordState.Ok };

    private string TagOf(string node) =>
        survey.Find(node)?.Tags[ByteString.FromText(KeptEntry.TagPrefix + options.Name).Span].ToString() ?? "";

    private ReadStep AskForEarlierBatches()
    {
        Dictionary<string, UnkeptBatch> batches = _earlierBatches = [];
        return new ReadStep(RecordProbe.BatchesOf(_version), ReadPurpose.Internal, waits: false, (_, report) =>
        {
            foreach (UnkeptBatch batch in UnkeptBatches.In(report.Results))
            {
                // A member may have missed a batch, of this version or of a later one.
                if (!batches.TryGetValue(batch.Node, out UnkeptBatch? known) || known.Time < batch.Time
                    || (known.Time == batch.Time && !batch.IsLast))
                {
                    batches[batch.Node] = batch;
                }
            }

            return false;
        });
    }

    private void Update(ServerProgress server)
    {
        (Service service, ulong takenAt) = Judge(server);

        // A further failure of a server that is out of service says nothing new.
        if (service == Service.Taken && server is { Service: not Service.Taken, Batch: null })
        {
            server.TakenAt = takenAt;
        }

        server.Service = service;
        if (service is Service.Taken or Service.OutOfService)
        {
            server.PassedAt = 0;
        }
        else if (survey.LastOf(server.Name) is { State: RecordState.Ok, IsUnchanged: false } last
            && HasRunVersion(server.Name))
        {
            server.PassedAt = last.Mark.Event.Time;
        }
    }

    private (Service Service, ulong TakenAt) Judge(ServerProgress server)
    {
        // An operator has removed it.
        if (survey.Find(server.Name) is not { } member || !selection.Matches(member)
            || (member.Status == "left" && !selection.IsRequired(member)))
        {
            return (Service.OutOfService, 0);
        }

        // Its own word is newer than a record or a tag that has misled the client once.
        if (server.IsPutBack)
        {
            return (Service.Serving, 0);
        }

        if (!HasAnswered(member))
        {
            return JudgeWithoutRecord(server, member);
        }

        if (survey.LastOf(server.Name) is not { } last)
        {
            return (TagOf(server.Name).Length > 0 ? Service.Serving : Service.Empty, 0);
        }

        // A node that was skipped keeps its tag, whatever becomes of its check.
        bool isOfVersion = HasRunVersion(server.Name);
        if (last.State == RecordState.Ok || last.IsUnchanged)
        {
            bool isSkipped = isOfVersion && options.Target.Details is not { IsForced: true };
            return (isSkipped && !OwesCheck(server.Name, last) ? Service.HasVersion : Service.Serving, 0);
        }

        // A crash may lose the end of a plain event's record. The tag shows its success, but may not have spread yet.
        bool mayHaveSucceeded = last.Failure == FailureText.Interrupted || TagOf(server.Name).Length > 0;
        if (last.Mark.Origin == RunOrigin.Sent && mayHaveSucceeded)
        {
            return (Service.Serving, 0);
        }

        // Only a batch takes a server. One that fails its catch-up may never have served.
        if (isOfVersion && last.Mark.Origin != RunOrigin.CatchUp)
        {
            return (Service.Taken, last.Mark.Event.Time);
        }

        // Something else has failed there since a batch of this version, so it may not have served in between.
        return _earlierBatches?.GetValueOrDefault(server.Name) is { } earlier && earlier.Time < last.Mark.Event.Time
            ? (Service.Taken, earlier.Time)
            : (Service.OutOfService, 0);
    }

    // An earlier try has ended with this server's batch, perhaps during the pause, or the server has failed that check.
    private bool OwesCheck(string node, RunRecord last)
    {
        ulong time = last.Mark.Event.Time;
        if (!MayMissCheck || _earlierBatches?.GetValueOrDefault(node)?.Time != time)
        {
            return false;
        }

        return last.State != RecordState.Ok || _earlierBatches.Values.All(batch => batch.Time <= time);
    }

    private (Service Service, ulong TakenAt) JudgeWithoutRecord(ServerProgress server, RpcMember member)
    {
        // An answer was lost, or it has died since.
        if (server.Service is Service.Taken or Service.OutOfService && server.TakesPart)
        {
            return (server.Service, server.TakenAt);
        }

        if (_earlierBatches?.GetValueOrDefault(server.Name) is not { } earlier)
        {
            return (Service.Silent, 0);
        }

        // It has served since. After its last batch, an older tag proves nothing: a crash may leave that standing.
        if (earlier.IsLast ? ShowsTag(server.Name) : TagOf(server.Name).Length > 0)
        {
            return (Service.Silent, 0);
        }

        // Ephemeral servers vanish all the time, so any success clears the version.
        return (Service.Taken, selection.MayVanish(member) ? 0 : earlier.Time);
    }
}
