using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>What files have been sent with.</summary>
internal enum FilePurpose
{
    /// <summary>Nothing yet.</summary>
    None,

    /// <summary>Only commands, deleted deploys, or deploys for other nodes that allow no spare copies.</summary>
    /// <remarks>Also the jobs for which this node holds a copy.</remarks>
    Commands,

    /// <summary>At least one other event, which members that are down receive later.</summary>
    Events,
}

/// <summary>What the jobs in the table have to do with some files.</summary>
internal enum JobUse
{
    None,

    /// <summary>Only failed jobs have them. They serve a retry, but go for room or for their age.</summary>
    Failed,

    /// <summary>An open or delayed job has them, or they are the payload of any job.</summary>
    Needed,
}

/// <summary>What this node has of the files with one ID. See also <see cref="FileIndex.Change"/>.</summary>
internal sealed class FileSet(ByteString id)
{
    /// <summary>The room of the directory, and of the manifest's file.</summary>
    public const int Overhead = 8192;

    private bool[] _has = [];

    public ByteString Id => id;

    /// <summary>Null until it is read from the disk, uploaded or fetched.</summary>
    public FileManifest? Manifest { get; private set; }

    /// <summary>The bytes that the files have or will have.</summary>
    public long Size { get; set; }

    public long Room => Size + Overhead;

    /// <summary>The bytes of the pieces that are verified.</summary>
    public long PresentSize { get; private set; }

    public bool IsComplete => Manifest?.Size == PresentSize;

    /// <summary>The pieces have been verified since the start, and since a handler last had them.</summary>
    public bool IsChecked { get; set; }

    /// <summary>A handler of the previous agent may still be running, and may change the files after a check.</summary>
    public bool IsInherited { get; set; }

    /// <summary>Those who wait for the check in progress; null if there is none.</summary>
    public List<Action<Instant>>? Checking { get; set; }

    /// <summary>The files are complete and synced.</summary>
    public bool IsSealed { get; set; }

    /// <summary>Pieces were written since the files were last synced.</summary>
    public bool HasNewPieces { get; set; }

    /// <summary>The payload waits in <see cref="PayloadSyncs.SyncSoon"/>.</summary>
    public bool IsSyncDue { get; set; }

    /// <summary>
    /// The files were on the disk at the start, or have been whole. If a piece is missing, a read may have failed.
    /// </summary>
    public bool MayBeIntact { get; set; }

    /// <summary>Neither the disk nor a member has yielded a piece, so the manifest is no sign of a source.</summary>
    public bool IsUnreadable { get => field && PresentSize == 0 && !IsComplete; set; }

    /// <summary>The manifest for those who look for a source of the files; null if this node is none.</summary>
    public FileManifest? OfferedManifest => IsUnreadable ? null : Manifest;

    /// <summary>The checks in a row that have missed something.</summary>
    public int FailedCheckCount { get; set; }

    /// <summary>Until then the last of them is not repeated.</summary>
    public Instant RecheckAt { get; set; } = Instant.LongAgo;

    /// <summary>Milliseconds since 1970.</summary>
    public long UsedAt { get; set; }

    /// <summary>The same moment on the monotonic clock, if this agent has used the files.</summary>
    public Instant TouchedAt { get; set; } = Instant.LongAgo;

    /// <summary>The position after the last stored event with these files, until a run has claimed them.</summary>
    public ulong EventEnd { get; set; }

    /// <summary>
    /// A retry or another handler may need the files for an event before this position. Which one is not known, so
    /// a run that needs the room now comes first.
    /// </summary>
    public ulong LikelyEnd { get; set; }

    /// <summary>When this node last sent an event with these files that selects other members.</summary>
    public Instant OfferedAt { get; set; } = Instant.LongAgo;

    /// <summary>Until then a client uploads the files, or is about to send their event.</summary>
    public Instant UploadEnd { get; set; } = Instant.LongAgo;

    /// <summary>The disk or a job says that this is a <see cref="PayloadFile"/>.</summary>
    public bool IsPayload { get; set; }

    /// <summary>The jobs with this payload that are being sent.</summary>
    public int SenderCount { get; set; }

    public FilePurpose Purpose { get; set; }

    public JobUse JobUse { get; set; }

    /// <summary>The files take from the half of the store that is for jobs.</summary>
    public bool CountsForJobs => JobUse != JobUse.None || SenderCount > 0;

    /// <summary>The files go with their last job.</summary>
    public bool IsJobCopy => JobUse != JobUse.None && Purpose == FilePurpose.Commands;

    public FileUses Uses { get; init; } = new();

    /// <summary>A deploy or a kept event with these files selects this node.</summary>
    public bool IsOfOwnVersion { get; set; }

    /// <summary>When a command with these files last arrived or ended.</summary>
    public Instant CommandAt { get; set; } = Instant.LongAgo;

    /// <summary>Until then this node expects the command for which it has fetched the files in advance.</summary>
    public Instant AwaitedUntil { get; set; } = Instant.LongAgo;

    /// <summary>The commands that wait for the files. Each will get a copy.</summary>
    public int CopyCount => Claims.Count(static claim => claim is { IsWaiting: true, IsForCopy: true });

    /// <summary>A client has uploaded the files here.</summary>
    public bool IsOrigin { get; set; }

    public Instant ServedAt { get; set; } = Instant.LongAgo;

    /// <summary>How often each piece was sent, and the bytes of all that, since the last pause.</summary>
    public int[] SentCounts { get; private set; } = [];

    /// <inheritdoc cref="SentCounts"/>
    public long SentSize { get; set; }

    /// <summary>For a payload: a bit for each piece that a member has received from this node.</summary>
    public uint DeliveredPieces { get; set; }

    /// <summary>Each piece of this payload has reached a member.</summary>
    public bool IsDelivered => Manifest is { } manifest && DeliveredPieces == (1U << manifest.PieceCount) - 1;

    public List<FileClaim> Claims { get; } = [];

    public bool IsUploading(Instant now) => now < UploadEnd || SenderCount > 0;

    public bool Has(long piece) => piece < _has.Length && _has[piece];

    public void Adopt(FileManifest manifest)
    {
        if (Manifest is null)
        {
            (Manifest, Size) = (manifest, manifest.Size);
            (_has, SentCounts) = (new bool[manifest.PieceCount], new int[manifest.PieceCount]);
        }
    }

    public void Mark(int piece, bool isPresent)
    {
        if (_has[piece] != isPresent)
        {
            _has[piece] = isPresent;
            PresentSize += (isPresent ? 1 : -1) * Manifest!.PieceAt(piece).Size;
        }
    }

    /// <summary>The disk has tried to sync the files.</summary>
    public void RecordSeal(bool isSynced)
    {
        IsSealed = isSynced && IsComplete && Checking is null;
        HasNewPieces = false;
        if (isSynced)
        {
            MayBeIntact = true;
            return;
        }

        // A file may be gone, so no piece counts until the next check.
        Array.Clear(_has);
        (PresentSize, IsChecked) = (0, false);
    }

    public override string ToString() => Manifest?.ToString() ?? "the files of this event";
}
