using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Once;
using Serf.Primitives.Text;
using Fault = System.Collections.Generic.KeyValuePair<string, string>;

namespace Serf.Cluster.Health;

/// <summary>A member that is down, and is expected back.</summary>
/// <param name="Since">Milliseconds since 1970; 0 if it is not known.</param>
internal sealed record MissingMember(string Name, bool HasFailed, long Since, string Reason);

/// <summary>
/// Words what is wrong with a node and its members as alarms (<c>docs/protocol/alarms.md#members</c>). They need no
/// survey.
/// </summary>
/// <param name="node">The name of the node whose view this is.</param>
internal sealed class MemberAlarms(string node)
{
    private const int NameCountMax = 3;

    /// <summary>Why the node has not joined its cluster; null if it has.</summary>
    public string? NotReadyReason { get; init; }

    public bool IsLeaving { get; init; }

    public List<MissingMember> Missing { get; init; } = [];

    /// <inheritdoc cref="ClusterHealth.DiskErrors"/>
    public List<Fault> DiskErrors { get; init; } = [];

    /// <inheritdoc cref="ClusterHealth.WrongClocks"/>
    public List<Fault> WrongClocks { get; init; } = [];

    /// <summary>The voters whose absence blocks <c>serf once</c>; null if it is not blocked.</summary>
    public string? MissingVoters { get; init; }

    /// <returns>Causes come before their consequences. Each kind has one alarm, however many members it has.</returns>
    public List<Alarm> List()
    {
        Alarm?[] alarms =
        [
            OfReadiness(),
            OfMissing(Alarm.MemberFailed, hasFailed: true, "failed"),
            OfMissing(Alarm.MemberStopped, hasFailed: false, "stopped"),
            OfFaults(Alarm.Disk, DiskErrors, "Failing disk", Remedies.OfDisk),
            OfFaults(Alarm.Clock, WrongClocks, "Wrong clock", Remedies.OfClock),
            OfVoters(),
        ];
        return [.. alarms.OfType<Alarm>()];
    }

    private static Alarm? OfFaults(string kind, List<Fault> faults, string title, string remedy)
    {
        if (faults is not [Fault first, ..])
        {
            return null;
        }

        List<string> nodes = faults.ConvertAll(static fault => fault.Key);
        string reason = faults.Count == 1 ? first.Value : $"{first.Key}: {first.Value}";
        return new Alarm(kind, "", $"{title} on {NameList.Of(nodes, NameCountMax)}", reason, nodes) { Remedy = remedy };
    }

    private Alarm? OfReadiness()
    {
        if (IsLeaving)
        {
            return new Alarm(Alarm.NotReady, "", $"{node} is leaving its cluster", "", [node]);
        }

        return NotReadyReason is null
            ? null
            : new Alarm(Alarm.NotReady, "", $"{node} has not joined its cluster", NotReadyReason, [node])
            {
                Remedy = Remedies.OfUnjoinedNode,
            };
    }

    private Alarm? OfMissing(string kind, bool hasFailed, string verb)
    {
        List<MissingMember> missing = Missing.FindAll(member => member.HasFailed == hasFailed);
        if (missing.MaxBy(static member => member.Since) is not { } last)
        {
            return null;
        }

        List<string> nodes = [.. missing.Select(static member => member.Name).Order(StringComparer.Ordinal)];
        string text = $"{NameList.Of(nodes, NameCountMax)} {(nodes.Count == 1 ? "has" : "have")} {verb}";
        string reason = hasFailed ? last.Reason : "";
        if (nodes.Count > 1 && reason.Length > 0)
        {
            reason = $"{last.Name}: {reason}";
        }

        return new Alarm(kind, "", text, reason, nodes) { Remedy = Remedies.OfMissing(nodes) };
    }

    private Alarm? OfVoters() => MissingVoters is null
        ? null
        : new Alarm(Alarm.OnceBlocked, "", "serf once is blocked", "missing voters: " + MissingVoters, [])
        {
            Remedy = OnceRemedies.OfMissingVoters,
        };
}
