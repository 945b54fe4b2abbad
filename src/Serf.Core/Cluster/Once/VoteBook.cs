using System;
using System.Collections.Generic;
using Serf.Primitives;

namespace Serf.Cluster;

/// <summary>Writes to the file of votes and syncs it, on another thread.</summary>
/// <param name="replaces">If true, the bytes replace the whole file; otherwise they are appended.</param>
/// <param name="ended">Runs on the node's thread afterwards, with null or the error.</param>
public delegate void VoteWrite(byte[] bytes, bool replaces, Action<string?> ended);

/// <summary>
/// The votes of this node and the other voters that it knows, with the bytes of their file
/// (<c>docs/protocol/event-store.md#votes</c>).
/// </summary>
public sealed class VoteBook
{
    private const byte Version = 1;
    private const byte HeadKind = 1;
    private const byte VoteKind = 2;
    private const byte VoterKind = 3;
    private const byte NoVoterKind = 4;

    // The file is rewritten when it has doubled in size and has grown by at least this many bytes.
    private const int GrowthMin = 64 * 1024;

    private readonly Dictionary<ByteString, (Vote Vote, long Until)> _votes = new(ByteString.Comparer);
    private readonly HashSet<ByteString> _voters = new(ByteString.Comparer);
    private readonly List<byte> _unwritten = [];
    private readonly VoteWrite _write;
    private readonly Func<long> _wallTime;
    private List<Action> _waiting = [];
    private bool _isWriting;
    private long _purgedAt;

    // Bytes that may still be appended. There are none after a start or a failed write: the end may be torn.
    private long _room;

    /// <param name="content">The file; empty if there is none.</param>
    /// <param name="wallTime">Returns the milliseconds since 1970.</param>
    /// <exception cref="SerfException">A later version has written the file.</exception>
    public VoteBook(ReadOnlySpan<byte> content, VoteWrite write, Func<long> wallTime, ILog log)
    {
        (_write, _wallTime) = (write, wallTime);
        int damagedSize = 0;
        for (int size = content.Length; StoreSalvage.TryFind(ref content, out StoreRecord record);)
        {
            damagedSize += size - content.Length - record.Whole.Length;
            size = content.Length;
            Load(record);
        }

        if (damagedSize > 0)
        {
            log.Write(LogLevel.Err, $"serf: Event store: {damagedSize} bytes of the votes file are damaged");
        }
    }

    /// <summary>The voters other than this node, in any order.</summary>
    public IReadOnlySet<ByteString> Voters => _voters;

    /// <summary>Why the last vote was not stored; null if it was.</summary>
    public string? Fault { get; private set; }

    /// <summary>The last write has failed, so the file lacks something.</summary>
    public bool IsUnsaved { get; private set; }

    private long Now => _wallTime() / 1000;

    public Vote Find(ByteString key) =>
        _votes.TryGetValue(key, out (Vote Vote, long Until) kept) && kept.Until >= Now ? kept.Vote : default;

    public void SetVoter(ByteString name, bool isVoter)
    {
        if (isVoter ? _voters.Count < Limits.OnceVoterCountMax && _voters.Add(name) : _voters.Remove(name))
        {
            using ByteBuffer record = new();
            WriteRecord(isVoter ? VoterKind : NoVoterKind, name.Span, record);
            _unwritten.AddRange(record.Written);
            Flush();
        }
    }

    /// <summary>Grants the request unless a higher ballot has come before.</summary>
    /// <param name="stored">Called with the vote once it is on disk. Not called if the write fails.</param>
    public void Cast(in VoteRequest request, Action<Vote> stored)
    {
        if (_waiting.Count >= Limits.OnceAnswerCountMax || !HasRoomFor(request.Key))
        {
            return;
        }

        (Vote old, Vote wanted) = (Find(request.Key), request.Wanted);
        Vote vote = old.IsFinal || old.Promised.IsAbove(wanted.Promised) ? old
            : wanted.Accepted == default ? old with { Promised = wanted.Promised }
            : wanted;
        long oldUntil = _votes.GetValueOrDefault(request.Key).Until;
        long until = Math.Max(oldUntil, Now + request.KeepSeconds);
        if (vote != old || until != oldUntil)
        {
            _votes[request.Key] = (vote, until);
            using ByteBuffer record = new();
            WriteVote(request.Key, vote, until, record);
            _unwritten.AddRange(record.Written);
        }

        // An unchanged vote waits as well, because its write may still be in progress.
        _waiting.Add(() => stored(vote));
        Flush();
    }

    /// <summary>Writes the file again if the last write has failed.</summary>
    public void Retry() => Flush(retries: true);

    private static void WriteRecord(byte kind, ReadOnlySpan<byte> body, ByteBuffer output)
    {
        int start = StoreRecord.Begin(kind, output);
        output.Write(body);
        StoreRecord.End(start, output);
    }

    private static void WriteVote(ByteString key, in Vote vote, long until, ByteBuffer output)
    {
        int start = StoreRecord.Begin(VoteKind, output);
        Varint.WriteText(key.Span, output);
        vote.Write(output);
        Varint.Write((ulong)until, output);
        StoreRecord.End(start, output);
    }

    private void Load(in StoreRecord record)
    {
        VarintReader parts = new(record.Body);
        switch (record.Kind)
        {
            case HeadKind when record.Body is not [Version]:
                throw new SerfException("the votes file was written by a later version");
            case VoteKind:
                _votes[ByteString.Copy(parts.Text())] = (Vote.Read(ref parts), (long)parts.Number());
                break;
            case VoterKind:
                _voters.Add(ByteString.Copy(record.Body));
                break;
            case NoVoterKind:
                _voters.Remove(ByteString.Copy(record.Body));
                break;
        }
    }

    // Never drop a vote before it expires: the command of its key could start again.
    private bool HasRoomFor(ByteString key)
    {
        if (_votes.Count >= Limits.OnceKeyCountMax && _purgedAt != Now)
        {
            Purge();
        }

        bool hasRoom = _votes.Count < Limits.OnceKeyCountMax || _votes.ContainsKey(key);
        Fault = hasRoom ? Fault : $"it has votes for {Limits.OnceKeyCountMax} keys already";
        return hasRoom;
    }

    private void Purge()
    {
        _purgedAt = Now;
        foreach ((ByteString key, (_, long until)) in _votes)
        {
            _ = until < _purgedAt && _votes.Remove(key);
        }
    }

    // One write is in progress at a time. The next write includes everything that arrived in the meantime.
    private void Flush(bool retries = false)
    {
        if (_isWriting)
        {
            return;
        }

        List<Action> waiting = _waiting;
        _waiting = [];
        if (_unwritten.Count == 0 && !(IsUnsaved && (retries || waiting.Count > 0)))
        {
            waiting.ForEach(static answer => answer());
            return;
        }

        _room -= _unwritten.Count;
        bool replaces = _room <= 0;
        byte[] bytes = replaces ? WriteAll() : [.. _unwritten];
        _unwritten.Clear();
        _isWriting = true;
        _write(bytes, replaces, fault =>
        {
            (_isWriting, Fault, IsUnsaved) = (false, fault, fault is not null);
            _room = fault is null ? _room : 0;
            (fault is null ? waiting : []).ForEach(static answer => answer());
            Flush();
        });
    }

    private byte[] WriteAll()
    {
        Purge();
        using ByteBuffer content = new();
        WriteRecord(HeadKind, [Version], content);
        foreach (ByteString name in _voters)
        {
            WriteRecord(VoterKind, name.Span, content);
        }

        foreach ((ByteString key, (Vote vote, long until)) in _votes)
        {
            WriteVote(key, vote, until, content);
        }

        _room = Math.Max(content.Length, GrowthMin);
        return content.Written.ToArray();
    }
}
