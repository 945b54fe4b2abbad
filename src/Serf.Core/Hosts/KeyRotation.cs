using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Keys;
using Serf.Cluster.Members;
using Serf.Primitives;
using Serf.Rpc.Protocol;

namespace Serf.Hosts;

/// <summary>
/// Rotates the cluster's gossip key: installs a new key, makes it primary, and removes all other keys. Each
/// step is checked on every member before the next begins, so that neither a lost answer nor a keyring file
/// that cannot be written locks anybody out. After an unfinished rotation nothing shows which key is the
/// newer one, so the next rotation replaces them all. On the node's thread.
/// </summary>
internal sealed class KeyRotation(
    SerfNode node, IPlatform platform, RotateKeysRequest request, Action<string?, List<string>> onCompleted)
{
    private const int KeySize = 32;

    // Answers can be lost, and every step may be repeated without harm.
    private const int TryCountMax = 3;

    private const int MissingNameCountMax = 10;

    private readonly List<string> _lines = [];

    // Members that have saved the current step's change, and members that have not, with the reason.
    private readonly HashSet<ByteString> _saved = [];
    private readonly SortedDictionary<ByteString, ByteString> _losers = [];

    private List<string> _old = [];
    private string _new = "";
    private int _tryCount;

    public void Begin() => List(Choose);

    private void Choose(KeyReport report)
    {
        // They would refuse the new key too, and each attempt would leave one more key on the others.
        List<string> rejections = [];
        foreach ((ByteString name, ByteString reason) in report.Messages)
        {
            if (!report.Succeeded.Contains(name))
            {
                rejections.Add($"{name} ({reason})");
            }
        }

        if (rejections.Count > 0)
        {
            End("these members do not list their keys: " + string.Join(", ", rejections));
            return;
        }

        _old = [.. report.Keys.Keys];

        // A key that no member has as its primary one is left from a rotation that waits for members. One
        // more key would not help them.
        List<List<string>> holders = [.. report.Holders.Values];
        bool hasSpare = _old.Exists(key => holders.TrueForAll(held => held[0] != key));
        if (!hasSpare || !EndsForAbsent("All keys stay as they are"))
        {
            byte[] key = new byte[KeySize];
            platform.Entropy.Fill(key);
            _new = Convert.ToBase64String(key);
            Install();
        }
    }

    private void Install() => Change(KeyOperation.Install, _new, report =>
    {
        if (Repeats(report, held => held.Contains(_new), Install, "have not confirmed the new key", RollBack))
        {
            return;
        }

        _lines.Add($"All {report.Holders.Count} living members have the new key");
        if (EndsForAbsent(
            "The old key stays the primary one: members without the new key could read nothing"))
        {
            return;
        }

        // Without a lifetime, a member that has left may only be rebooting.
        List<MemberInfo> left = node.Members().FindAll(
            static member => member is { Status: MemberStatus.Left, Lifetime: NodeLifetime.Unspecified });
        string away = NamesOf([.. Missing(), .. left]);
        if (away.Length > 0)
        {
            _lines.Add($"These members are away and need the new key before they return: {away}");
        }

        Use();
    });

    private void Use() => Change(KeyOperation.Use, _new, report =>
    {
        if (!Repeats(report, held => held[0] == _new, Use, "do not use the new key yet"))
        {
            _lines.Add("All use the new key");
            if (!EndsForAbsent("The old key stays too, until the others have confirmed the new one"))
            {
                Remove();
            }
        }
    });

    private void Remove()
    {
        string old = _old[0];
        Change(KeyOperation.Remove, old, report =>
        {
            if (Repeats(report, held => !held.Contains(old), Remove, "still have an old key"))
            {
                return;
            }

            _old.RemoveAt(0);
            if (_old.Count > 0)
            {
                Remove();
            }
            else
            {
                _lines.Add("The old key is removed");
                WarnOfOriginals();
                End(null);
            }
        });
    }

    /// <summary>Ends the rotation while members are down, unless it is forced.</summary>
    /// <param name="state">Output line about the keys that the members then have.</param>
    private bool EndsForAbsent(string state)
    {
        List<MemberInfo> missing = Missing();
        if (missing.Count == 0 || request.IsForced)
        {
            return false;
        }

        int moreCount = missing.Count - MissingNameCountMax;
        string away = moreCount > 0
            ? $"{NamesOf(missing[..MissingNameCountMax])} and {moreCount} more"
            : NamesOf(missing);
        _lines.Add(state);
        End($"members are away: {away}. Run this again when they are back, or with -force");
        return true;
    }

    private List<MemberInfo> Missing() =>
        node.MembersWithOverdue(platform.Now).FindAll(static member => member.IsExpected);

    private static string NamesOf(List<MemberInfo> members) =>
        string.Join(", ", members.ConvertAll(static member => member.Name.ToString()));

    /// <summary>Repeats a step while it is not done and saved on all living members, or gives up.</summary>
    /// <param name="whenUnsaved">Receives the error if members have done the step, but cannot save
    /// it.</param>
    private bool Repeats(
        KeyReport report,
        Predicate<List<string>> isDone,
        Action step,
        string error,
        Action<string>? whenUnsaved = null)
    {
        List<string> open = [];
        List<string> unsaved = [];
        bool mayGoOn = true;
        foreach (MemberInfo member in node.Members().FindAll(member => member.Status == MemberStatus.Alive))
        {
            List<string>? held = report.Holders.GetValueOrDefault(member.Name);
            bool isRejected = _losers.TryGetValue(member.Name, out ByteString reason);
            string name = isRejected ? $"{member.Name} ({reason})" : member.Name.ToString();
            if (held is null || !isDone(held) || !(isRejected || _saved.Contains(member.Name)))
            {
                open.Add(name);
            }
            else if (isRejected)
            {
                // An embedded node without a directory takes its keys from the application's configuration.
                bool isStateless = EmbeddedTag.IsIn(member.Tags) && _saved.Contains(member.Name);
                unsaved.Add(isStateless ? $"{member.Name} (embedded: set its EncryptionKey)" : name);
                mayGoOn &= isStateless;
            }
        }

        string losers = string.Join(", ", unsaved);
        if (open.Count == 0 && (mayGoOn || request.IsForced))
        {
            EndStep(losers);
            return false;
        }

        if (++_tryCount < TryCountMax)
        {
            step();
        }
        else if (open.Count > 0)
        {
            End($"these members {error}: {string.Join(", ", open)}");
        }
        else
        {
            (whenUnsaved ?? End)(
                "these members cannot save the change, and their next start would lock them out: "
                + $"{losers}. Run this again when they can, or with -force");
        }

        return true;
    }

    private void EndStep(string losers)
    {
        string line =
            "These members have not saved the new key, and need it before their next start: " + losers;
        if (losers.Length > 0 && !_lines.Contains(line))
        {
            _lines.Add(line);
        }

        _tryCount = 0;
        _saved.Clear();
        _losers.Clear();
    }

    /// <summary>Removes the new key again, so that the keys in memory are those on disk.</summary>
    private void RollBack(string error) => Call(KeyOperation.Remove, _new, (_, _) =>
    {
        _lines.Add("All keys stay as they are");
        End(error);
    });

    // The original reports success without a keyring file.
    private void WarnOfOriginals()
    {
        string names = NamesOf(
            node.Members().FindAll(member => member.Status == MemberStatus.Alive && member.Release == default));
        if (names.Length > 0)
        {
            _lines.Add("These members run HashiCorp Serf, which does not report a missing keyring file. "
                + $"Without one they need the new key before their next start: {names}");
        }
    }

    // An error from the change does not matter: the list that follows shows its result.
    private void Change(KeyOperation operation, string key, Action<KeyReport> next) =>
        Call(operation, key, (_, changed) =>
        {
            RecordSaved(changed);
            List(next);
        });

    private void RecordSaved(KeyReport changed)
    {
        foreach (ByteString name in changed.Succeeded)
        {
            _saved.Add(name);
            _losers.Remove(name);
        }

        // A success with a message is not saved either.
        foreach ((ByteString name, ByteString reason) in changed.Messages)
        {
            _losers[name] = reason;
        }
    }

    private void List(Action<KeyReport> next) => Call(KeyOperation.List, "", (error, report) =>
    {
        report.Returned.ExceptWith(request.Allowed ?? []);
        if (report.Holders.Count == 0)
        {
            End(error ?? "no member has listed its keys");
        }
        else if (report.Returned.Count > 0)
        {
            // Gossip carries the key to every running member, so none can be left out. One may also return in
            // the middle of the rotation.
            string risk = _new.Length == 0 ? "would get" : "may have got";
            End($"these members were forced to leave, but are running and {risk} the new key: "
                + $"{string.Join(", ", report.Returned)}. Stop or block them and run this again, "
                + "or keep them with -allow=NAME");
        }
        else
        {
            next(report);
        }
    });

    private void Call(KeyOperation operation, string key, Action<string?, KeyReport> answered)
    {
        KeyReport report = new();
        node.BeginKeyOperation(
            operation,
            Convert.FromBase64String(key),
            report,
            (error, _, _) => answered(error, report),
            platform.Now);
    }

    private void End(string? error) => onCompleted(error, _lines);
}
