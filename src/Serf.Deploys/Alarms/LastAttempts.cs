using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.History;
using Serf.Cluster.Persistence;
using Serf.Deploys.Kept;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Alarms;

/// <summary>
/// The last attempt of each deploy, with its client's verdict (<c>docs/protocol/alarms.md#verdicts</c>). The tags of
/// the nodes cannot tell a failure from a stop or a trial, and those of a dead node do not count.
/// </summary>
internal sealed class LastAttempts
{
    public const string FileName = "verdicts";

    // Bounds the file, and is part of its format: a reader takes no more.
    private const int CountMax = 128;

    // The oldest first.
    private readonly List<Entry> _entries = [];
    private Action<byte[]>? _save;

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: CountMax * 1024, "The node has forgotten which deploys were trials, or were stopped");

    /// <summary>Without this call, nothing is stored.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(ResultFiles files) => _save = files.Open(FileName, Format, Load);

    public void Add(UserEvent attempt)
    {
        // No table takes such a name, and the file would outgrow its limit.
        if (attempt.Name.Length > KeptEntry.NameSizeMax)
        {
            return;
        }

        ulong serial = attempt.Keep!.Serial;
        if (_entries.Exists(one => one.Name == attempt.Name && one.Serial >= serial))
        {
            return;
        }

        _entries.RemoveAll(one => one.Name == attempt.Name);
        _entries.Add(
            new(attempt.Name, serial, attempt.LamportTime, attempt.Details!.Label, SignerOf(attempt))
            {
                Attempt = attempt,
            });
        _entries.RemoveRange(0, Math.Max(_entries.Count - CountMax, 0));
        _save?.Invoke(Encode());
    }

    /// <returns>The attempt that this verdict ends; null for none, and for one from before this node's start.</returns>
    public UserEvent? Close(UserEvent closing, ClosingEvent end)
    {
        Entry? entry = _entries.Find(one => one.Name == end.Name);
        if (entry is not { Verdict: "" } || entry.Label != end.Label)
        {
            return null;
        }

        // An earlier deploy of the same version, which this one has replaced.
        if (end.Rollout.Time < entry.LamportTime)
        {
            return null;
        }

        if (entry.Signer != SignerOf(closing))
        {
            return null;
        }

        entry.Verdict = end.Verdict.State;
        _save?.Invoke(Encode());
        return entry.Attempt;
    }

    /// <returns>See <see cref="RolloutVerdict.State"/>; empty if it is not known.</returns>
    public string VerdictOf(UserEvent attempt) =>
        _entries.Find(one => one.Name == attempt.Name && one.Serial == attempt.Keep!.Serial)?.Verdict ?? "";

    /// <summary>Only a trial succeeds without being kept.</summary>
    public List<PassedTrial> TrialsIn(KeptTable table) => table.Entries
        .FindAll(entry => entry.OpenAttempt is { } attempt && VerdictOf(attempt) == RolloutVerdict.Ok)
        .ConvertAll(static entry => PassedTrial.Of(entry.OpenAttempt!));

    public void Load(ReadOnlySpan<byte> body) => _entries.AddRange(new VarintReader(body).Items(Entry.Read, CountMax));

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        _entries.ForEach(entry => entry.Write(output));
        return output.Written.ToArray();
    }

    private static string SignerOf(UserEvent userEvent) => $"{userEvent.Admission?.Signer?.Name}";

    private sealed record Entry(ByteString Name, ulong Serial, ulong LamportTime, string Label, string Signer)
    {
        public string Verdict { get; set; } = "";

        /// <summary>Null for an entry from the file.</summary>
        public UserEvent? Attempt { get; init; }

        public static Entry Read(ref VarintReader fields) => new(
            ByteString.Copy(fields.Text()), fields.Number(), fields.Number(), ByteText.FromBytes(fields.Text()),
            ByteText.FromBytes(fields.Text()))
        {
            Verdict = ByteText.FromBytes(fields.Text()),
        };

        public void Write(ByteBuffer output)
        {
            Varint.WriteText(Name.Span, output);
            Varint.Write(Serial, output);
            Varint.Write(LamportTime, output);
            Varint.WriteText(ByteText.ToBytes(Label), output);
            Varint.WriteText(ByteText.ToBytes(Signer), output);
            Varint.WriteText(ByteText.ToBytes(Verdict), output);
        }
    }
}
