using System;
using System.Collections.Generic;
using Serf.Net.Dns;
using Serf.Primitives;

namespace Serf.Net.Mdns;

/// <summary>
/// Answers questions about the service of this node; see docs/protocol/agent.md#mdns-answers. Messages that
/// are marked as answers are ignored; the original treats them as questions.
/// </summary>
internal sealed class MdnsResponder(MdnsService service)
{
    /// <summary>One answer by multicast DNS: what a network carries without fragmentation.</summary>
    public const int ResponseSizeMax = Limits.PacketBudget;

    /// <summary>Questions of one message that are answered; peers send one.</summary>
    public const int QuestionCountMax = 16;

    private const uint TimeToLive = 120;
    private const byte Priority = 10;
    private const byte Weight = 1;
    private const ushort FlagsAnswer = 0x8400;
    private const ushort ClassUnicastMark = 0x8000;

    private readonly DnsWriter _plain = new(ResponseSizeMax);
    private readonly DnsWriter _echoing = new(ResponseSizeMax);

    /// <summary>The answer to multicast questions, with identifier 0. Empty if there is none.</summary>
    public ReadOnlySpan<byte> Plain => _plain.RecordCount == 0 ? default : _plain.Message;

    /// <summary>The answer to unicast questions, with the identifier of the question. Empty if there is none.
    /// </summary>
    public ReadOnlySpan<byte> Echoing => _echoing.RecordCount == 0 ? default : _echoing.Message;

    public static bool IsQuestion(ReadOnlySpan<byte> message)
    {
        const int Refused = DnsMessage.FlagResponse | DnsMessage.FlagsOperation
            | DnsMessage.FlagTruncated | DnsMessage.FlagsCode;
        return DnsReader.TryOpen(message, out DnsReader reader)
            && (reader.Flags & Refused) == 0 && reader.QuestionCount > 0;
    }

    /// <summary>Reads questions. <see cref="Plain"/> and <see cref="Echoing"/> have the answers.</summary>
    public void HandleQuery(ReadOnlySpan<byte> message)
    {
        bool isQuestion = IsQuestion(message);
        _ = DnsReader.TryOpen(message, out DnsReader reader);
        _plain.Begin(0, FlagsAnswer);
        _echoing.Begin(isQuestion ? reader.Id : (ushort)0, FlagsAnswer);
        Span<byte> name = stackalloc byte[DnsName.SizeMax];
        int left = isQuestion ? Math.Min(reader.QuestionCount, QuestionCountMax) : 0;
        for (; left > 0; left--)
        {
            if (!reader.TryReadQuestion(name, out int size, out ushort type, out ushort @class))
            {
                // No question of a malformed message is answered.
                _plain.Begin(0, FlagsAnswer);
                _echoing.Begin(0, FlagsAnswer);
                return;
            }

            Answer((@class & ClassUnicastMark) == 0 ? _plain : _echoing, name[..size], type);
        }
    }

    /// <summary>
    /// The message that withdraws the service (RFC 6762, section 10.1). Valid until the next call. It
    /// contains only the PTR record: the original ignores the time to live, and would join a node after a
    /// complete answer.
    /// </summary>
    public ReadOnlySpan<byte> Goodbye()
    {
        _plain.Begin(0, FlagsAnswer);
        _plain.Add(service.Service, DnsMessage.TypePtr, 0, [], service.Instance);
        return _plain.Message;
    }

    // The case of names matters: the original joins every node that answers, so a node of cluster "Prod" must
    // not answer for "prod".
    private void Answer(DnsWriter answer, ReadOnlySpan<byte> name, ushort type)
    {
        const ushort Any = DnsMessage.TypeAny;
        bool isPointer = type is DnsMessage.TypePtr or Any;
        bool isAddress = type is DnsMessage.TypeA or DnsMessage.TypeAaaa;
        if (isPointer && name.SequenceEqual(MdnsService.Enumeration))
        {
            answer.Add(name, DnsMessage.TypePtr, TimeToLive, [], service.Service);
        }
        else if (isPointer && name.SequenceEqual(service.Service))
        {
            answer.Add(name, DnsMessage.TypePtr, TimeToLive, [], service.Instance);
            AnswerInstance(answer, Any);
        }
        else if (name.SequenceEqual(service.Instance))
        {
            AnswerInstance(answer, type);
        }
        else if (isAddress && name.SequenceEqual(service.Host))
        {
            AddAddress(answer, type);
        }
    }

    private void AnswerInstance(DnsWriter answer, ushort type)
    {
        const ushort Any = DnsMessage.TypeAny;
        if (type is DnsMessage.TypeSrv or Any)
        {
            ushort port = service.Address.Port;
            ReadOnlySpan<byte> data = [0, Priority, 0, Weight, (byte)(port >> 8), (byte)port];
            answer.Add(service.Instance, DnsMessage.TypeSrv, TimeToLive, data, service.Host);
            AddAddress(answer, Any);
        }

        if (type is DnsMessage.TypeTxt or Any)
        {
            answer.Add(service.Instance, DnsMessage.TypeTxt, TimeToLive, service.Text);
        }

        if (type is DnsMessage.TypeA or DnsMessage.TypeAaaa)
        {
            AddAddress(answer, type);
        }
    }

    private void AddAddress(DnsWriter answer, ushort wanted)
    {
        Span<byte> ip = stackalloc byte[16];
        int size = service.Address.WriteIp(ip);
        ushort type = size == 4 ? DnsMessage.TypeA : DnsMessage.TypeAaaa;
        if (wanted == type || wanted == DnsMessage.TypeAny)
        {
            answer.Add(service.Host, type, TimeToLive, ip[..size]);
        }
    }
}

/// <summary>
/// Limits the answers in each second, in total and to one address. The source of a question is easily forged,
/// and an answer is longer than its question: without a limit, attackers could flood other hosts through this
/// node.
/// </summary>
internal sealed class MdnsReplyLimit
{
    /// <summary>
    /// Answers by multicast DNS in one second: each node of a large network asks once a minute.
    /// </summary>
    public const int ResponseCountMax = 1024;

    /// <summary>
    /// The same limit for one address: many nodes may run on one host. The victim of a forged sender address
    /// receives no more than this.
    /// </summary>
    public const int ResponsesToOneCountMax = 64;

    private readonly RateLimiter _answers = new(ResponseCountMax);
    private readonly Dictionary<NodeAddress, int> _counts = [];

    /// <summary>Counts an answer and returns whether it may be sent.</summary>
    public bool Allows(in NodeAddress source, Instant now)
    {
        ref long left = ref _answers.Left(now);
        if (left == ResponseCountMax)
        {
            // A new second has begun.
            _counts.Clear();
        }

        NodeAddress host = source.WithPort(0);
        int toHost = _counts.GetValueOrDefault(host);
        if (left == 0 || toHost >= ResponsesToOneCountMax)
        {
            return false;
        }

        left--;
        _counts[host] = toHost + 1;
        return true;
    }
}
