using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Fuzz.Engine;
using Serf.Net.Dns;
using Serf.Net.Mdns;
using Serf.Primitives;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A multicast DNS message is read as question and as answer. A reply is a complete message within the limit
/// and names only this node. The collected nodes are limited in number, and names written again are the same.
/// </summary>
internal sealed class MdnsTarget : FuzzTarget
{
    private static readonly NodeAddress _address = NodeAddress.FromIPv4(0x0A090002, 7946);
    private static readonly MdnsService _service = MdnsService.CreateOrNull("tst", "peer-b", "vm", _address)!;

    private readonly MdnsResponder _responder = new(_service);
    private readonly MdnsCollector _collector = new(_service);
    private readonly DnsWriter _writer = new(MdnsSocket.MessageSizeMax);
    private readonly List<NodeAddress> _found = [];
    private readonly byte[] _name = new byte[DnsName.SizeMax];
    private readonly byte[] _other = new byte[DnsName.SizeMax];

    public override IEnumerable<byte[]> Seeds() =>
        Serf.Fuzz.Seeds.Hex("mdns.json", "question").Concat(Serf.Fuzz.Seeds.Hex("mdns.json", "answers"));

    public override void Run(ReadOnlySpan<byte> input)
    {
        _collector.Clear();
        _responder.HandleQuery(input);
        CheckAnswer(_responder.Plain);
        CheckAnswer(_responder.Echoing);

        // The message comes alone, and then after the records of an earlier one.
        _collector.Clear();
        Collect(input);
        Collect(input);
        Rewrite(input);
    }

    private void CheckAnswer(ReadOnlySpan<byte> answer)
    {
        if (answer.IsEmpty)
        {
            return;
        }

        FuzzException.Check(answer.Length <= MdnsResponder.ResponseSizeMax, "an answer above the limit");
        FuzzException.Check(DnsReader.TryOpen(answer, out DnsReader reader), "an answer without a header");
        FuzzException.Check(
            reader.Flags == 0x8400 && reader is { QuestionCount: 0, AnswerCount: > 0, AdditionalCount: 0 },
            "another header");
        int end = DnsReader.HeaderSize;
        for (int index = reader.AnswerCount; index > 0; index--)
        {
            FuzzException.Check(reader.TryReadRecord(out DnsRecord record), "a record is cut off");
            FuzzException.Check(record is { Class: DnsMessage.ClassInternet, TimeToLive: 120 }, "another record");
            end = record.Data + record.DataSize;
        }

        FuzzException.Check(end == answer.Length, "something behind the records");
        Collect(answer);
        FuzzException.Check(_found.All(address => address == _address), "another address than that of the node");
    }

    private void Collect(ReadOnlySpan<byte> message)
    {
        _found.Clear();
        _collector.Accept(message, _found);
        FuzzException.Check(_found.Count <= MdnsCollector.EntryCountMax, "more nodes than the limit");
        FuzzException.Check(
            _found.All(address => address is { IsUnspecified: false, IsNone: false, Port: not 0 }),
            "a node without an address");
        int questionCount = 0;
        while (_collector.TryTakeQuestion(out ReadOnlySpan<byte> name))
        {
            FuzzException.Check(++questionCount <= MdnsCollector.FollowUpCountMax, "more questions than the limit");
            FuzzException.Check(name.EndsWith(_service.Service), "a question about another service");
        }
    }

    // Writes every name in the message again, each with a pointer to the one before.
    private void Rewrite(ReadOnlySpan<byte> input)
    {
        _writer.Begin(0, 0);
        List<byte[]> names = [];
        for (int at = DnsReader.HeaderSize; at < input.Length && names.Count < 32; at++)
        {
            int offset = at;
            if (DnsName.TryRead(input, ref offset, _name, out int size))
            {
                FuzzException.Check(offset > at && offset <= input.Length, "the end of a name lies elsewhere");
                names.Add(_name[..size]);
            }
        }

        for (int index = 1; index < names.Count && _writer.RecordCount == 2 * (index - 1); index++)
        {
            _writer.Add(names[index], DnsMessage.TypePtr, 1, [], names[index - 1]);
            _writer.Add(names[index - 1], DnsMessage.TypeSrv, 1, new byte[6], names[index]);
        }

        FuzzException.Check(DnsReader.TryOpen(_writer.Message, out DnsReader reader), "no message");
        for (int index = 1; 2 * index <= _writer.RecordCount; index++)
        {
            FuzzException.Check(reader.TryReadRecord(out DnsRecord pointer), "a record that cannot be read");
            CheckName(pointer.Name, names[index]);
            CheckName(pointer.Data, names[index - 1]);
            FuzzException.Check(reader.TryReadRecord(out DnsRecord service), "a record that cannot be read");
            CheckName(service.Name, names[index - 1]);
            CheckName(service.Data + 6, names[index]);
            FuzzException.Check(service.DataSize == 6 + names[index].Length, "a name is compressed that must not be");
        }
    }

    private void CheckName(int offset, byte[] expected)
    {
        FuzzException.Check(
            DnsName.TryRead(_writer.Message, ref offset, _other, out int size)
                && _other.AsSpan(0, size).SequenceEqual(expected),
            "another name");
    }
}
