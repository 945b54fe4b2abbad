using System.Collections.Generic;
using Serf.Cluster;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Deploys.Rpc;

/// <summary>Reply to <c>kept</c>.</summary>
/// <param name="IsFetching">The agent is fetching a member's table, or searches for files.</param>
/// <param name="Cluster">The ID of the agent's cluster; empty if it has none.</param>
internal record struct KeptReply(IReadOnlyList<RpcKept> Kept, bool IsFetching, byte[]? Cluster) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Cluster = fields.Bytes(2, "Cluster"u8, Cluster);
        IsFetching = fields.Flag(1, "Fetching"u8, IsFetching);
        Kept = fields.Records(0, "Kept"u8, Kept);
    }
}

/// <summary>Request of <c>claim</c>.</summary>
/// <param name="Claim">See <see cref="Turns.TurnClaim.ToBytes"/>.</param>
/// <param name="Key">The client's public key; null for none.</param>
internal record struct ClaimRequest(byte[]? Claim, byte[]? Key) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Claim = fields.Bytes(0, "Claim"u8, Claim);
        Key = fields.Bytes(1, "Key"u8, Key);
    }
}

/// <summary>A <see cref="RememberedVersion"/>. Its record is a name in wire format.</summary>
internal record struct RpcKeptVersion(byte[]? Record, byte[]? Payload, string Signer) : IRecord
{
    public static RpcKeptVersion Of(RememberedVersion version) =>
        new(version.Record.WireName.Span.ToArray(), version.Record.Payload, version.Signer);

    /// <returns>Null if there is no valid record.</returns>
    public readonly RememberedVersion? ToVersion() =>
        new UserEvent(0, new(Record ?? []), Payload, coalesce: false) is { IsKeptRecord: true } record
            ? new(record, Signer ?? "")
            : null;

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Payload = fields.Bytes(0, "Payload"u8, Payload);
        Record = fields.Bytes(1, "Record"u8, Record);
        Signer = fields.Text(2, "Signer"u8, Signer);
    }
}

/// <summary>A <see cref="KeptStatus"/>.</summary>
internal record struct RpcKept : IRecord
{
    private ByteString _name;
    private long _serial;
    private bool _isUnfinished;
    private RpcKeptVersion _undone;
    private string _verdict;
    private string _warning;
    private bool _lacksFiles;
    private bool _isSynced;
    private long _undoSerial;
    private IReadOnlyList<ByteString> _unselected;
    private IReadOnlyList<ByteString> _holders;

    // The remembered versions, and then the attempt.
    private IReadOnlyList<RpcKeptVersion> _versions;

    // For each node: its name, state and version.
    private IReadOnlyList<ByteString> _nodes;

    public RpcKept(KeptStatus status)
    {
        (_name, _serial, _warning) = (status.Name, (long)status.Serial, status.Warning);
        (_isUnfinished, _lacksFiles, _undoSerial) = (status.IsUnfinished, status.LacksFiles, (long)status.UndoSerial);
        _isSynced = status.IsSynced;
        _verdict = status.Verdict;
        _unselected = status.Unselected.ConvertAll(ByteString.FromText);
        _holders = status.Holders.ConvertAll(ByteString.FromText);
        _undone.Record = status.Undone?.WireName.Span.ToArray();
        List<RememberedVersion> all = status.Attempt is { } attempt ? [.. status.Versions, attempt] : status.Versions;
        _versions = all.ConvertAll(RpcKeptVersion.Of);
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

        List<RememberedVersion> versions = [];
        foreach (RpcKeptVersion version in _versions ?? [])
        {
            versions.AddRange(version.ToVersion() is { } valid ? [valid] : []);
        }

        return new(
            _name, (ulong)_serial, _isUnfinished, versions.FindAll(static one => !one.IsAttempt), _warning ?? "", nodes)
        {
            Attempt = versions.Find(static one => one.IsAttempt),
            Verdict = _verdict ?? "",
            Undone = _undone.ToVersion()?.Record,
            UndoSerial = (ulong)_undoSerial,
            LacksFiles = _lacksFiles,
            Holders = [.. (_holders ?? []).Select(static name => name.ToString())],
            IsSynced = _isSynced,
            Unselected = [.. (_unselected ?? []).Select(static node => node.ToString())],
        };
    }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        _holders = fields.Texts(17, "Holders"u8, _holders);
        _lacksFiles = fields.Flag(12, "LacksFiles"u8, _lacksFiles);
        _name = fields.Text(4, "Name"u8, _name);
        _nodes = fields.Texts(5, "Nodes"u8, _nodes);
        _serial = fields.Number(8, "Serial"u8, _serial);
        _isSynced = fields.Flag(16, "Synced"u8, _isSynced, isOptional: true);
        _undoSerial = fields.Number(13, "UndoSerial"u8, _undoSerial);
        _undone.Record = fields.Bytes(15, "Undone"u8, _undone.Record);
        _isUnfinished = fields.Flag(10, "Unfinished"u8, _isUnfinished);
        _unselected = fields.Texts(20, "Unselected"u8, _unselected);
        _verdict = fields.Includes(_verdict is { Length: > 0 }) ? fields.Text(21, "Verdict"u8, _verdict) : "";
        _versions = fields.Records(14, "Versions"u8, _versions);
        _warning = fields.Text(11, "Warning"u8, _warning);
    }
}
