using System;
using Serf.Swim.Membership;

namespace Serf.Swim.PushPull;

/// <summary>The protocol versions that every living node understands
/// (<c>docs/protocol/membership.md#version-check</c>).</summary>
internal struct VersionRange
{
    private byte _protocolMin;
    private byte _protocolMax;
    private byte _delegateMin;
    private byte _delegateMax;

    public static VersionRange Widest => new() { _protocolMax = byte.MaxValue, _delegateMax = byte.MaxValue };

    public void Narrow(NodeVersions versions)
    {
        _protocolMin = Math.Max(_protocolMin, versions.ProtocolMin);
        _protocolMax = Math.Min(_protocolMax, versions.ProtocolMax);
        _delegateMin = Math.Max(_delegateMin, versions.DelegateMin);
        _delegateMax = Math.Min(_delegateMax, versions.DelegateMax);
    }

    /// <returns>Null if the node speaks a version that all nodes understand.</returns>
    public readonly string? Violation(ReadOnlySpan<byte> name, NodeVersions versions) =>
        Violation(name, "protocol", versions.ProtocolCur, _protocolMin, _protocolMax)
        ?? Violation(name, "delegate protocol", versions.DelegateCur, _delegateMin, _delegateMax);

    private static string? Violation(
        ReadOnlySpan<byte> name, string kind, byte version, byte min, byte max) =>
        version < min || version > max
            ? $"Node '{SwimContext.Shown(name)}' {kind} version ({version}) is incompatible: [{min}, {max}]"
            : null;
}
