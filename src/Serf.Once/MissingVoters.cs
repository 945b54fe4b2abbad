using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Once;

/// <summary>Tells operators whose absence blocks <c>serf once</c>.</summary>
internal sealed class MissingVoters(
    NodeContext node, VoteStore store, OncePeers peers, KnownStores stores, AbsentMembers absent)
{
    private const int ShownNameCountMax = 8;

    public static string Names(List<ByteString> names)
    {
        names.Sort(static (left, right) => left.CompareTo(right));
        return string.Join(
            ", ", names[..Math.Min(names.Count, ShownNameCountMax)].ConvertAll(static name => $"{name}"))
            + (names.Count > ShownNameCountMax ? " and others" : "");
    }

    public static string LossOf(List<ByteString> names) =>
        Names(names) + (names.Count == 1 ? " has lost its votes" : " have lost their votes");

    /// <returns>The voters that are absent or have lost their votes; none if the others are a majority.</returns>
    public List<ByteString> Blocking(Instant now)
    {
        if (store.Set is not { } set)
        {
            return [.. stores.Missing(), .. WithoutVotes(set: null)];
        }

        List<Voter> lost = [.. set.Voters.Where(voter => IsAbsent(voter.Name, now) || HasLostVotes(voter))];
        return set.Voters.Length - lost.Count < VoterSet.MajorityOf(set.Voters.Length)
            ? lost.ConvertAll(static voter => voter.Name)
            : [];
    }

    /// <returns>The voters that have lost their votes; without a set, the live members that have.</returns>
    public List<ByteString> WithoutVotes(VoterSet? set)
    {
        if (set is not null)
        {
            return [.. set.Voters.Where(HasLostVotes).Select(static voter => voter.Name)];
        }

        List<ByteString> names = [.. peers.Live.Select(static member => member.Name)
            .Where(name => peers.StatusOf(name)?.Has(VoterTraits.LostSet) == true)];
        if (store.HasLostSet)
        {
            names.Add(node.Name);
        }

        return names;
    }

    /// <returns>Clauses, each after a semicolon, that say why these voters have not voted.</returns>
    public string Unanswered(VoterSet set, List<ByteString> names)
    {
        List<ByteString> lost = WithoutVotes(set).FindAll(names.Contains);
        List<ByteString> silent = names.FindAll(name => !lost.Contains(name));
        string loss = lost.Count > 0 ? "; " + LossOf(lost) : "";
        return silent.Count > 0 ? $"{loss}; no answer from {Names(silent)}" : loss;
    }

    /// <returns>Sentences that say since when the nodes are absent; empty if that is known of none.</returns>
    public string Absences(List<ByteString> names, Instant now)
    {
        List<string> facts = [];
        bool mayReturn = false;
        foreach (ByteString name in names)
        {
            MemberInfo info = peers.Find(name)?.Info ?? absent.InfoOf(name, now);
            if (IsAbsent(name, now) && info.Since > 0 && facts.Count < ShownNameCountMax)
            {
                TimeSpan age = TimeSpan.FromSeconds(Math.Max((node.WallTime - info.Since) / 1000, 1));
                facts.Add($"{name} {VerbOf(info)} {GoDuration.ToText(age)} ago");
                mayReturn |= !absent.IsRetired(name);
            }
            else if (IsAbsent(name, now) && absent.IsRetired(name) && facts.Count < ShownNameCountMax)
            {
                facts.Add($"{name} was renamed or removed");
            }
        }

        string text = facts.Count > 0 ? ". " + string.Join(", ", facts) : "";
        if (!mayReturn)
        {
            return text;
        }

        List<ByteString> startable = names.FindAll(name => IsAbsent(name, now) && !absent.IsRetired(name));
        return $"{text}. Start {(startable.Count == names.Count ? "them" : Names(startable))} again";
    }

    private static string VerbOf(MemberInfo info)
    {
        if (info.Status == MemberStatus.Failed)
        {
            return "failed";
        }

        return info.IsExpected ? "stopped" : "left";
    }

    private bool IsAbsent(ByteString name, Instant now) =>
        name != node.Name && absent.Of(name, now) != Presence.Present;

    private bool HasLostVotes(Voter voter)
    {
        if (voter.Name == node.Name)
        {
            return store.Id != voter.Id;
        }

        return peers.StatusOf(voter.Name) is { } status && status.Id != voter.Id;
    }
}
