namespace Serf.Swim.Membership;

/// <summary>The states of <c>docs/protocol/membership.md#member-states</c>.</summary>
internal enum MemberState : byte
{
    Alive = 0,
    Suspect = 1,
    Dead = 2,
    Left = 3,
}
