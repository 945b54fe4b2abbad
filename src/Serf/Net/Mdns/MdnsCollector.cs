using System;
using System.Collections.Generic;
using Serf.Net.Dns;
using Serf.Primitives;

namespace Serf.Net.Mdns;

/// <summary>
/// Finds the addresses of nodes in the answers to one poll; see docs/protocol/agent.md#mdns-polls. A node is
/// complete when its address, port and TXT record have arrived, in one message or in several.
/// </summary>
/// <remarks>
/// A complete node is removed immediately. Two nodes with the same name or host therefore do not disturb each
/// other if each answers in one message.
/// </remarks>
internal sealed class MdnsCollector(MdnsService service)
{
    /// <summary>
    /// Nodes in one poll of which some records have arrived and others are missing. A peer sends all at once.
    /// </summary>
    public const int EntryCountMax = 128;

    /// <summary>Questions about the missing records of incomplete nodes in one poll.</summary>
    public const int FollowUpCountMax = 16;

    private readonly List<Entry> _incomplete = [];
    private int _messageCount;
    private int _questionCount;

    /// <summary>Begins a new poll.</summary>
    public void Clear()
    {
        _incomplete.Clear();
        _questionCount = 0;
    }

    /// <summary>Reads one message.</summary>
    /// <param name="found">Receives the address of each node that the message completes.</param>
    public void Accept(ReadOnlySpan<byte> message, List<NodeAddress> found)
    {
        const int Refused = DnsMessage.FlagsOperation | DnsMessage.FlagsCode;
        if (!DnsReader.TryOpen(message, out DnsReader reader)
            || (reader.Flags & DnsMessage.FlagResponse) == 0 || (reader.Flags & Refused) != 0)
        {
            return;
        }

        // An address belongs to a host name, and only SRV records connect host names with nodes.
        // Addresses are therefore read last.
        _messageCount++;
        ReadRecords(message, ofAddresses: false);
        ReadRecords(message, ofAddresses: true);
        for (int index = _incomplete.Count - 1; index >= 0; index--)
        {
            Entry entry = _incomplete[index];
            if (entry.IsComplete)
            {
                found.Add(entry.Address.WithPort(entry.Port));
                _incomplete.RemoveAt(index);
            }
        }
    }

    /// <summary>Returns the name of an incomplete node, to ask for it. Each name comes once, and a poll has
    /// at most <see cref="FollowUpCountMax"/> of them.</summary>
    /// <param name="name">In wire form.</param>
    public bool TryTakeQuestion(out ReadOnlySpan<byte> name)
    {
        name = default;
        if (_questionCount >= FollowUpCountMax
            || _incomplete.Find(static entry => !entry.IsAskedFor) is not { } entry)
        {
            return false;
        }

        name = entry.Name;
        entry.IsAskedFor = true;
        _questionCount++;
        return true;
    }

    // The complete records of a truncated message are still used.
    private void ReadRecords(ReadOnlySpan<byte> message, bool ofAddresses)
    {
        _ = DnsReader.TryOpen(message, out DnsReader reader);
        if (!reader.TrySkipQuestions())
        {
            return;
        }

        Span<byte> name = stackalloc byte[DnsName.SizeMax];
        int additionalFrom = reader.AnswerCount + reader.AuthorityCount;
        int count = additionalFrom + reader.AdditionalCount;
        for (int index = 0; index < count && reader.TryReadRecord(out DnsRecord record); index++)
        {
            const int ClassMask = 0x7FFF;
            bool isAuthority = index >= reader.AnswerCount && index < additionalFrom;
            bool isAddress = record.Type is DnsMessage.TypeA or DnsMessage.TypeAaaa;
            if (!isAuthority && isAddress == ofAddresses
                && (record.Class & ClassMask) == DnsMessage.ClassInternet)
            {
                int offset = record.Name;
                _ = DnsName.TryRead(message, ref offset, name, out int size);
                HandleMessage(message, record, name[..size]);
            }
        }
    }

    private void HandleMessage(ReadOnlySpan<byte> message, in DnsRecord record, ReadOnlySpan<byte> name)
    {
        switch (record.Type)
        {
            case DnsMessage.TypePtr:
                HandlePointer(message, record, name);
                break;
            case DnsMessage.TypeTxt when Find(name) is { } entry && record.TimeToLive > 0:
                entry.HasText = true;
                break;
            case DnsMessage.TypeSrv when record.TimeToLive > 0:
                HandleService(message, record, name);
                break;
            case DnsMessage.TypeA or DnsMessage.TypeAaaa when record.TimeToLive > 0:
                HandleAddress(message, record, name);
                break;
        }
    }

    private void HandlePointer(ReadOnlySpan<byte> message, in DnsRecord record, ReadOnlySpan<byte> name)
    {
        Span<byte> instance = stackalloc byte[DnsName.SizeMax];
        int offset = record.Data;
        if (!name.SequenceEqual(service.Service)
            || !DnsName.TryRead(message, ref offset, instance, out int size))
        {
            return;
        }

        if (record.TimeToLive > 0)
        {
            _ = Find(instance[..size]);
        }
        else if (FindKnown(instance[..size]) is { } leaving)
        {
            _incomplete.Remove(leaving);
        }
    }

    // data = priority weight port name
    private void HandleService(ReadOnlySpan<byte> message, in DnsRecord record, ReadOnlySpan<byte> name)
    {
        const int PortOffset = 4;
        const int NameOffset = 6;
        Span<byte> host = stackalloc byte[DnsName.SizeMax];
        int offset = record.Data + NameOffset;
        if (record.DataSize <= NameOffset
            || !DnsName.TryRead(message, ref offset, host, out int size)
            || Find(name) is not { } entry)
        {
            return;
        }

        int at = record.Data + PortOffset;
        entry.Port = (ushort)((message[at] << 8) | message[at + 1]);
        entry.Host = host[..size].ToArray();
        entry.ServiceMessage = _messageCount;
    }

    // The last address wins. Several nodes may run on one host: an address belongs to the node whose port is
    // in the same message.
    private void HandleAddress(ReadOnlySpan<byte> message, in DnsRecord record, ReadOnlySpan<byte> name)
    {
        if (!DnsMessage.TryReadAddress(message, record, 0, out NodeAddress address)
            || address.IsUnspecified || IsMulticast(address))
        {
            return;
        }

        foreach (Entry entry in _incomplete)
        {
            if (name.SequenceEqual(entry.Host)
                && (entry.Address.IsNone || entry.ServiceMessage == _messageCount))
            {
                entry.Address = address;
            }
        }
    }

    private static bool IsMulticast(in NodeAddress address)
    {
        Span<byte> ip = stackalloc byte[16];
        return address.WriteIp(ip) == 4 ? ip[0] >= 0xE0 : ip[0] == 0xFF;
    }

    /// <returns>The entry of a node, created if it is missing. Null if the name belongs to no node of this
    /// cluster, or there are too many entries.</returns>
    private Entry? Find(ReadOnlySpan<byte> name)
    {
        Entry? entry = FindKnown(name);
        if (entry is null && _incomplete.Count < EntryCountMax && IsInstance(name))
        {
            entry = new(name.ToArray());
            _incomplete.Add(entry);
        }

        return entry;
    }

    private Entry? FindKnown(ReadOnlySpan<byte> name)
    {
        foreach (Entry entry in _incomplete)
        {
            if (name.SequenceEqual(entry.Name))
            {
                return entry;
            }
        }

        return null;
    }

    private bool IsInstance(ReadOnlySpan<byte> name)
    {
        ReadOnlySpan<byte> rest = name;
        while (rest.Length > service.Service.Length)
        {
            rest = rest[(1 + rest[0])..];
        }

        return rest.Length < name.Length && rest.SequenceEqual(service.Service);
    }

    private sealed class Entry(byte[] name)
    {
        public byte[] Name { get; } = name;

        public byte[]? Host { get; set; }

        public ushort Port { get; set; }

        /// <summary>The number of the message with host and port.</summary>
        public int ServiceMessage { get; set; }

        public bool HasText { get; set; }

        public bool IsAskedFor { get; set; }

        /// <summary>With port 0.</summary>
        public NodeAddress Address { get; set; }

        public bool IsComplete => HasText && Port != 0 && !Address.IsNone;
    }
}
