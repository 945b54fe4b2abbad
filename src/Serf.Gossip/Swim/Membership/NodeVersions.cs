using System;

namespace Serf.Swim.Membership;

/// <summary>The six version numbers of a node, in the order of the wire
/// (<c>docs/protocol/membership.md#protocol-versions</c>).</summary>
internal readonly record struct NodeVersions(
    byte ProtocolMin, byte ProtocolMax, byte ProtocolCur,
    byte DelegateMin, byte DelegateMax, byte DelegateCur)
{
    public const int Size = 6;

    /// <summary>Zeros would make every state exchange fail its version check.</summary>
    internal bool IsPossible => ProtocolMin != 0 && ProtocolMin <= ProtocolMax && DelegateMin <= DelegateMax;

    /// <summary>False if there are fewer than six bytes. Some old peers crash on a shorter list.</summary>
    public static bool TryRead(ReadOnlySpan<byte> bytes, out NodeVersions versions)
    {
        bool isComplete = bytes.Length >= Size;
        versions = isComplete ? new(bytes[0], bytes[1], bytes[2], bytes[3], bytes[4], bytes[5]) : default;
        return isComplete;
    }

    public void Write(Span<byte> destination)
    {
        destination[0] = ProtocolMin;
        destination[1] = ProtocolMax;
        destination[2] = ProtocolCur;
        destination[3] = DelegateMin;
        destination[4] = DelegateMax;
        destination[5] = DelegateCur;
    }
}
