using System;
using System.Collections;
using System.Collections.Generic;
using System.Collections.Immutable;
using System.Diagnostics.CodeAnalysis;
using System.Threading.Tasks;

namespace Serf.Native;

/// <summary>The members at one moment, ordered by name. A list never changes.</summary>
[SuppressMessage("Naming", "CA1710", Justification = "Member list is the term of the protocol.")]
public sealed class MemberList : IReadOnlyCollection<Member>
{
    private readonly ImmutableSortedDictionary<string, Member> _members;
    private readonly TaskCompletionSource _replaced = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>Creates a list, for example for a test. A repeated name keeps its last member.</summary>
    public MemberList(IEnumerable<Member> members)
    {
        ArgumentNullException.ThrowIfNull(members);
        ImmutableSortedDictionary<string, Member>.Builder all =
            ImmutableSortedDictionary.CreateBuilder<string, Member>(StringComparer.Ordinal);
        foreach (Member member in members)
        {
            all[member.Name] = member;
        }

        _members = all.ToImmutable();
    }

    private MemberList(ImmutableSortedDictionary<string, Member> members) => _members = members;

    /// <summary>The number of members in any state.</summary>
    public int Count => _members.Count;

    /// <summary>Completes when the node has a newer list. Continuations run on the thread pool.</summary>
    internal Task Replaced => _replaced.Task;

    /// <summary>The member with this name.</summary>
    /// <exception cref="KeyNotFoundException">There is none.</exception>
    public Member this[string name] => _members[name];

    /// <summary>Finds the member with this name.</summary>
    public bool TryGet(string name, [NotNullWhen(true)] out Member? member) => _members.TryGetValue(name, out member);

    /// <summary>Compares this list with an earlier one.</summary>
    /// <param name="earlier">Null for an empty list.</param>
    /// <returns>One change for each member that differs. Removed members come last.</returns>
    public IReadOnlyList<MemberChange> ChangesSince(MemberList? earlier)
    {
        List<MemberChange> changes = [];
        foreach (Member member in _members.Values)
        {
            Member? old = earlier?._members.GetValueOrDefault(member.Name);
            if (member != old)
            {
                changes.Add(new MemberChange(KindOf(old?.State, member.State), member));
            }
        }

        foreach (Member old in earlier?._members.Values ?? [])
        {
            if (!_members.ContainsKey(old.Name))
            {
                changes.Add(new MemberChange(MemberChangeKind.Removed, old));
            }
        }

        return changes;
    }

    /// <inheritdoc/>
    public IEnumerator<Member> GetEnumerator() => _members.Values.GetEnumerator();

    IEnumerator IEnumerable.GetEnumerator() => GetEnumerator();

    /// <returns>This list if nothing changes.</returns>
    internal MemberList With(Member member) =>
        TryGet(member.Name, out Member? old) && old == member ? this : new(_members.SetItem(member.Name, member));

    /// <returns>This list if nothing changes.</returns>
    internal MemberList Without(string name) => _members.ContainsKey(name) ? new(_members.Remove(name)) : this;

    internal void MarkReplaced() => _replaced.TrySetResult();

    private static MemberChangeKind KindOf(MemberState? old, MemberState state) => (old, state) switch
    {
        _ when old == state => MemberChangeKind.Updated,
        (_, MemberState.Left) => MemberChangeKind.Left,
        (_, MemberState.Failed) => MemberChangeKind.Failed,
        (MemberState.Alive or MemberState.Leaving, _) => MemberChangeKind.Updated,
        _ => MemberChangeKind.Joined,
    };
}
