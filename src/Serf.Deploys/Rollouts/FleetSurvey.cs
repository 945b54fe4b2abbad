using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Deploys.Records;

namespace Serf.Deploys.Rollouts;

/// <summary>The members and their records, as a rollout has last seen them.</summary>
internal sealed class FleetSurvey(RolloutOptions options, List<RpcMember> members)
{
    private readonly Dictionary<string, RecordAnswer> _records = [];
    private Dictionary<string, RpcMember> _byName = Index(members);

    public List<RpcMember> Members { get; private set; } = members;

    /// <summary>Null, or why the client's agent has told nothing.</summary>
    public string? Error { get; private set; }

    /// <summary>The answers of the nodes that keep records, and could be reached.</summary>
    public IReadOnlyDictionary<string, RecordAnswer> Records => _records;

    public RpcMember? Find(string node) => _byName.TryGetValue(node, out RpcMember member) ? member : null;

    public bool IsAlive(string node) => Error is null && Find(node) is { } member && MemberSelection.IsAlive(member);

    public bool IsStopping(string node) => _records.GetValueOrDefault(node) is { IsStopping: true };

    /// <returns>Null if the node has recorded no run, or has not answered.</returns>
    public RunRecord? LastOf(string node) => _records.GetValueOrDefault(node)?.Last;

    public IEnumerable<RolloutStep> Renew()
    {
        ListMembersStep list = new();
        yield return list;
        Error = list.AgentError ?? list.NotReadyReason;
        if (list.AgentError is null)
        {
            Members = list.Members;
            _byName = Index(Members);
        }

        yield return new NestedSteps(ReadRecords());
    }

    public IEnumerable<RolloutStep> ReadRecords()
    {
        _records.Clear();

        // A query leaves no record, and its agent may be HashiCorp Serf, which would close the connection.
        if (options.IsQuery || Error is not null)
        {
            yield break;
        }

        ReadStep probe = new(options.Probe, ReadPurpose.Internal, waits: false, (node, report) =>
        {
            if (RecordAnswer.In(report.Results) is { } record)
            {
                _records[node] = record;
            }

            return false;
        });
        yield return probe;
        Error = probe.AgentError;

        // An agent stays a live member while it waits for its jobs, which can take hours.
        Members = Members.ConvertAll(one => IsStopping(MemberSelection.NameOf(one)) ? one.AsStopped() : one);
        _byName = Index(Members);
    }

    private static Dictionary<string, RpcMember> Index(List<RpcMember> members)
    {
        Dictionary<string, RpcMember> byName = [];
        members.ForEach(member => byName[MemberSelection.NameOf(member)] = member);
        return byName;
    }
}
