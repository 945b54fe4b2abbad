using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Kept;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Reply to <c>kept</c>.</summary>
/// <param name="IsFetching">The agent is fetching a member's table, which differs from its own.</param>
internal record struct KeptReply(IReadOnlyList<RpcKept> Kept, bool IsFetching) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        IsFetching = fields.Flag(1, "Fetching"u8, IsFetching);
        Kept = fields.Records(0, "Kept"u8, Kept);
    }
}

/// <summary>A <see cref="KeptStatus"/>. Its records are names in wire format and payloads.</summary>
internal record struct RpcKept : IRecord
{
    private ByteString _name;
    private long _serial;
    private bool _isUnfinished;
    private bool _goesBack;
    private bool _isBeforeVerified;
    private byte[]? _record;
    private byte[]? _payload;
    private byte[]? _before;
    private byte[]? _beforePayload;
    private string _signer;
    private string _warning;

    // For each node: its name, state and version.
    private IReadOnlyList<ByteString> _nodes;

    public RpcKept(KeptStatus status)
    {
        (_name, _serial, _signer, _warning) = (status.Name, (long)status.Serial, status.Signer, status.Warning);
        (_isUnfinished, _goesBack, _isBeforeVerified) = (status.IsUnfinished, status.GoesBack, status.IsBeforeVerified);
        (_record, _payload) = (status.Record?.WireName.Span.ToArray(), status.Record?.Payload);
        (_before, _beforePayload) = (status.Before?.WireName.Span.ToArray(), status.Before?.Payload);
        List<string> texts = [];
        status.Nodes.ForEach(node => texts.AddRange([node.Name, node.State, node.Version]));
        _nodes = texts.ConvertAll(ByteString.FromText);
    }

    public static int EntryCountMax => 3 * Limits.RpcListCountMax;

    public readonly KeptStatus ToStatus()
    {
        List<KeptNode> nodes = [];
        for (int index = 0; index + 2 < _nodes?.Count; index += 3)
        {
            nodes.Add(new(_nodes[index].ToString(), _nodes[index + 1].ToString(), _nodes[index + 2].ToString()));
        }

        return new(
            _name, (ulong)_serial, _isUnfinished, RecordOf(_record, _payload), RecordOf(_before, _beforePayload),
            _signer ?? "", _warning ?? "", nodes)
        {
            GoesBack = _goesBack,
            IsBeforeVerified = _isBeforeVerified,
        };
    }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        _before = fields.Bytes(0, "Before"u8, _before);
        _beforePayload = fields.Bytes(1, "BeforePayload"u8, _beforePayload);
        _isBeforeVerified = fields.Flag(2, "BeforeVerified"u8, _isBeforeVerified);
        _goesBack = fields.Flag(3, "GoesBack"u8, _goesBack);
        _name = fields.Text(4, "Name"u8, _name);
        _nodes = fields.Texts(5, "Nodes"u8, _nodes);
        _payload = fields.Bytes(6, "Payload"u8, _payload);
        _record = fields.Bytes(7, "Record"u8, _record);
        _serial = fields.Number(8, "Serial"u8, _serial);
        _signer = fields.Text(9, "Signer"u8, _signer);
        _isUnfinished = fields.Flag(10, "Unfinished"u8, _isUnfinished);
        _warning = fields.Text(11, "Warning"u8, _warning);
    }

    private static UserEvent? RecordOf(byte[]? wireName, byte[]? payload) =>
        new UserEvent(0, new(wireName ?? []), payload, coalesce: false) is { IsKeptRecord: true } one ? one : null;
}
