using System;
using System.Collections.Generic;
using System.Globalization;
using System.Text;
using Serf.Primitives;

namespace Serf.Cluster.Snapshot;

/// <summary>The nodes in a snapshot: the alive nodes, and the most recently failed nodes.</summary>
internal sealed class SnapshotPeers
{
    /// <summary>Names and addresses of all nodes in a snapshot: those of a full table, and more.</summary>
    public const int SizeMax = 2 * Limits.MemberTableSizeMax;

    /// <summary>
    /// Failed nodes that a snapshot remembers: after a total outage one of them that answers is enough.
    /// </summary>
    public const int FailedCountMax = 1024;

    private readonly Dictionary<ByteString, SnapshotPeer> _byName = new(ByteString.Comparer);
    private readonly Dictionary<ByteString, SnapshotPeer>.AlternateLookup<ReadOnlySpan<byte>> _lookup;
    private readonly List<SnapshotPeer> _alive = [];
    private readonly List<SnapshotPeer> _failed = [];
    private long _size;

    public SnapshotPeers() => _lookup = _byName.GetAlternateLookup<ReadOnlySpan<byte>>();

    public IReadOnlyList<SnapshotPeer> Alive => _alive;

    /// <summary>Oldest first.</summary>
    public IReadOnlyList<SnapshotPeer> Failed => _failed;

    public int Count => _byName.Count;

    /// <summary>Whether the node is recorded as alive at this address.</summary>
    public bool IsAlive(ReadOnlySpan<byte> name, ReadOnlySpan<byte> address) =>
        _lookup.TryGetValue(name, out SnapshotPeer? peer) && !peer.HasFailed
            && peer.Address.Equals(address);

    /// <returns>False when there is no room for one more.</returns>
    public bool SetAlive(ByteString name, ByteString address)
    {
        if (IsCutShort(name, address))
        {
            return true;
        }

        if (_byName.TryGetValue(name, out SnapshotPeer? peer))
        {
            if (!peer.HasFailed)
            {
                _size += address.Length - peer.Address.Length;
                peer.Address = address;
                return true;
            }

            Remove(name.Span);
        }

        peer = new SnapshotPeer(name, address) { Index = _alive.Count };
        if (!Add(peer))
        {
            return false;
        }

        _alive.Add(peer);
        return true;
    }

    /// <summary>Records a failed node that this node is still looking for.</summary>
    public void SetFailed(ByteString name, ByteString address)
    {
        if (IsCutShort(name, address))
        {
            return;
        }

        Remove(name.Span);
        if (_failed.Count == FailedCountMax)
        {
            // Evict the oldest.
            Remove(_failed[0].Name.Span);
        }

        SnapshotPeer peer = new(name, address) { HasFailed = true };
        if (Add(peer))
        {
            _failed.Add(peer);
        }
    }

    /// <returns>The record that was known, or null.</returns>
    public SnapshotPeer? Remove(ReadOnlySpan<byte> name)
    {
        if (!_lookup.Remove(name, out _, out SnapshotPeer? peer))
        {
            return null;
        }

        _size -= peer.Size;
        if (peer.HasFailed)
        {
            _failed.Remove(peer);
            return peer;
        }

        SnapshotPeer last = _alive[^1];
        last.Index = peer.Index;
        _alive[peer.Index] = last;
        _alive.RemoveAt(_alive.Count - 1);
        return peer;
    }

    // The new address cannot be read, because a crash has truncated its line. The known address stays.
    private bool IsCutShort(ByteString name, ByteString address) =>
        _byName.TryGetValue(name, out SnapshotPeer? peer) && peer.Address != address
            && peer.TryGetAddress(out _) && !new SnapshotPeer(name, address).TryGetAddress(out _);

    private bool Add(SnapshotPeer peer)
    {
        if (_byName.Count >= Limits.MemberCountMax || _size + peer.Size > SizeMax)
        {
            return false;
        }

        _byName.Add(peer.Name, peer);
        _size += peer.Size;
        return true;
    }
}

/// <summary>A node named in a snapshot.</summary>
/// <param name="name">As written, spaces included.</param>
/// <param name="address">As written; may not be a valid address.</param>
internal sealed class SnapshotPeer(ByteString name, ByteString address)
{
    private const int AddressTextSizeMax = 64;

    public ByteString Name { get; } = name;

    public ByteString Address { get; set; } = address;

    public bool HasFailed { get; set; }

    /// <summary>The index in the list of alive nodes.</summary>
    public int Index { get; set; }

    /// <summary>About how many bytes it takes in a file.</summary>
    public int Size => Name.Length + Address.Length + 16;

    /// <summary>
    /// <c>a.b.c.d:port</c> or <c>[ipv6]:port</c>; false for anything else, such as the lone port of a node
    /// without an address.
    /// </summary>
    public bool TryGetAddress(out NodeAddress address)
    {
        address = default;
        ReadOnlySpan<byte> text = Address.Span;
        int colon = text.LastIndexOf((byte)':');
        if (colon <= 0 || text.Length > AddressTextSizeMax || text.Contains((byte)0))
        {
            // A power failure can leave zero bytes in place of the end. The parser would mistake the digits
            // before them for the whole port.
            return false;
        }

        bool isPort = ushort.TryParse(
            text[(colon + 1)..], NumberStyles.None, CultureInfo.InvariantCulture, out ushort port);
        ReadOnlySpan<byte> ip = text[..colon];
        bool isBracketed = ip[0] == (byte)'[' && ip[^1] == (byte)']';
        if (isBracketed)
        {
            ip = ip[1..^1];
        }

        Span<char> characters = stackalloc char[AddressTextSizeMax];
        ReadOnlySpan<char> literal = characters[..Encoding.Latin1.GetChars(ip, characters)];
        return isPort && port != 0 && isBracketed == literal.Contains(':')
            && NodeAddress.TryParseIp(literal, port, out address);
    }
}
