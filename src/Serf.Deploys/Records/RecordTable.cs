using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster;
using Serf.Cluster.Persistence;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Records;

/// <summary>The records of one node by name, and their file (<c>docs/protocol/rollouts.md#file</c>).</summary>
internal sealed class RecordTable
{
    public const string FileName = "rollouts";

    /// <summary>Further names replace the one whose record matters least.</summary>
    public const int SlotCountMax = 64;

    private readonly Dictionary<ByteString, Slot> _byKey = new(ByteString.Comparer);
    private readonly List<Slot> _slots = [];
    private long _useCount;

    // A name and a batch have at most 9 kB each.
    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: SlotCountMax * 32 * 1024, "The node has forgotten which rollouts it has run");

    public IReadOnlyList<Slot> Slots => _slots;

    /// <summary>The boot ID of the machine under which the records were made.</summary>
    public string Boot { get; set; } = "";

    /// <inheritdoc cref="RecordAnswer.HasUnrecordedPast"/>
    public bool HasUnrecordedPast { get; set; } = true;

    /// <summary>False for the name of a deploy that was deleted.</summary>
    public Predicate<ByteString> IsKept { get; set; } = static _ => true;

    public static RecordTable Decode(ReadOnlySpan<byte> body)
    {
        VarintReader fields = new(body);
        RecordTable table = new()
        {
            HasUnrecordedPast = fields.Number() != 0,
            Boot = ByteText.FromBytes(fields.Text()),
        };
        while (!fields.Rest.IsEmpty)
        {
            ByteString key = ByteString.Copy(fields.Text());
            RecordedRun run = ReadRun(ref fields);

            // A check needs its event.
            bool isWhole = run.State != RecordState.Unchecked
                || (run.Event is { Health: not null } awaited && awaited.Id == run.Mark.Event);
            if (!fields.IsDamaged && isWhole)
            {
                table.Use(key).Run = run;
            }
            else
            {
                table.HasUnrecordedPast = true;
            }
        }

        table.HasUnrecordedPast |= fields.IsDamaged;
        return table;
    }

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        Varint.Write(HasUnrecordedPast ? 1UL : 0, output);
        Varint.WriteText(ByteText.ToBytes(Boot), output);
        foreach (Slot slot in _slots)
        {
            if (slot.Run.Exists)
            {
                Varint.WriteText(slot.Key.Span, output);
                WriteRun(slot.Run, output);
            }
        }

        return output.Written.ToArray();
    }

    public Slot? Find(ByteString key) => _byKey.GetValueOrDefault(key);

    public Slot? Find(EventId probe) => _slots.Find(slot => RecordProbe.For(slot.Key) == probe);

    /// <summary>The slots that have a run: unfinished and failed batches first, and plain events last.</summary>
    public IEnumerable<Slot> ByWorth() =>
        _slots.Where(static slot => slot.Run.Exists).OrderByDescending(slot => (WorthOf(slot), slot.UsedAt));

    /// <summary>Finds or makes the place of a name.</summary>
    public Slot Use(ByteString key)
    {
        if (!_byKey.TryGetValue(key, out Slot? slot))
        {
            if (_slots.Count == SlotCountMax)
            {
                DropOne();
            }

            slot = new Slot(key);
            _byKey.Add(key, slot);
            _slots.Add(slot);
        }

        slot.UsedAt = ++_useCount;
        return slot;
    }

    public void Verify()
    {
        Invariant.Holds(_slots.Count <= SlotCountMax && _slots.Count == _byKey.Count);
        foreach (Slot slot in _slots)
        {
            Invariant.Holds(_byKey[slot.Key] == slot);
            if (slot.Run.State == RecordState.Unchecked)
            {
                Invariant.Holds(slot.Run.Event is { Health: not null }, "an unchecked run has its event");
            }

            if (slot.Run.State == RecordState.Ok)
            {
                Invariant.Holds(slot.Run.Failure is null, "a success has no failure");
                Invariant.Holds(!slot.Run.HasMissedReturn, "a success has had its return");
            }
        }
    }

    private static RecordedRun ReadRun(ref VarintReader fields)
    {
        RunRecord record = RunRecord.Read(ref fields);
        long deadline = (long)fields.Number(long.MaxValue / 2);
        ByteString wireName = ByteString.Copy(fields.Text());
        byte[] payload = fields.Text().ToArray();
        UserEvent? batch =
            wireName.IsEmpty ? null : UserEvent.OfRecordedRun(record.Mark.Event.Time, wireName, payload);
        return new RecordedRun
        {
            Event = record.State == RecordState.Unchecked ? batch : null,
            EarlierBatch = batch,
            IsOfEarlierAgent = true,
            RestartCount = record.RestartCount,
            KnownMark = record.Mark,
            State = record.State,
            Failure = record.State == RecordState.Ok || record.Failure.Length == 0 ? null : record.Failure,

            // A success has no output. Release 1.24 has stored names of files in its place.
            Output = record.State == RecordState.Ok ? null : record.Output,
            HasReturned = record.HasReturned,
            HasMissedReturn = record.HasMissedReturn && record.State == RecordState.Failed,
            HasReturnedLate = record.HasReturnedLate,
            IsCutOff = record.IsCutOff,
            Kind = record.IsUnchanged ? RunKind.Skipped : RunKind.Program,
            HasFailedCheck = record.HasFailedCheck,
            Deadline = deadline,
        };
    }

    private static void WriteRun(RecordedRun run, ByteBuffer output)
    {
        run.ToRecord().Write(output);
        Varint.Write(run.State == RecordState.Unchecked ? (ulong)run.Deadline : 0, output);
        Varint.WriteText((run.Batch?.WireName ?? default).Span, output);
        Varint.WriteText(run.Batch?.Payload, output);
    }

    // Events with ever new names must not push out the records of rollouts.
    private Worth WorthOf(Slot slot) => slot.Run switch
    {
        { IsOfBatch: false } => Worth.PlainEvent,
        { IsOfDeploy: true } when IsKept(slot.Run.Batch!.Name) => Worth.Deploy,
        { State: RecordState.Ok } => Worth.SuccessfulBatch,
        { State: RecordState.Failed } => Worth.FailedBatch,
        _ => Worth.OpenBatch,
    };

    private void DropOne()
    {
        Slot least = _slots[0];
        foreach (Slot slot in _slots)
        {
            if ((WorthOf(slot), slot.UsedAt).CompareTo((WorthOf(least), least.UsedAt)) < 0)
            {
                least = slot;
            }
        }

        _slots.Remove(least);
        _byKey.Remove(least.Key);
        HasUnrecordedPast = true;
    }

    // The first is dropped first.
    private enum Worth
    {
        PlainEvent,
        SuccessfulBatch,
        FailedBatch,

        /// <summary>Its verdict is still to come.</summary>
        OpenBatch,

        /// <summary>Without its record, the node would run it again.</summary>
        Deploy,
    }

    /// <summary>The record of one name. The runs are fields, so that they can be changed in place.</summary>
    internal sealed class Slot(ByteString key)
    {
        public RecordedRun Run;

        /// <summary>The run before, which stands if the program of this one does not start after all.</summary>
        public RecordedRun Before;

        public ByteString Key => key;

        public long UsedAt { get; set; }
    }
}
