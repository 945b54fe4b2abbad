using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Once;

/// <summary>
/// The last end of each job of <c>serf once</c> that has failed lately (<c>docs/protocol/alarms.md#jobs</c>). A success
/// stays too, because it overrules a node that has only heard of the failure. On the node's thread.
/// </summary>
internal sealed class OnceEnds
{
    public const string FileName = "once-ends";

    // Bounds the file, and is part of its format: a reader takes no more.
    private const int CountMax = 32;

    // The oldest first.
    private readonly List<OnceEnd> _ends = [];
    private Action<byte[]>? _save;

    public static FileFormat Format { get; } = new ChecksumFormat(
        version: 1, sizeMax: CountMax * 4096, "The node has forgotten which jobs of serf once have failed");

    /// <summary>Without this call, nothing is stored.</summary>
    /// <inheritdoc cref="StateFile.Read" path="/exception"/>
    public void Open(ResultFiles files) => _save = files.Open(FileName, Format, Load);

    /// <param name="isByHand">It may make good a failure that only an absent node knows, so it always stays.</param>
    public void Add(OnceEnd end, long now, bool isByHand = false)
    {
        _ends.RemoveAll(known => known.HasExpired(end.At));
        OnceEnd? before = _ends.Find(known => known.Name == end.Name);

        // An end from a clock that was ahead would otherwise stand until its time has come.
        bool correctsClock = before?.IsAhead(now) == true && !end.IsAhead(now);

        // A note about an earlier period has come late.
        if (before?.IsOfLaterPeriod(end) == true && !correctsClock)
        {
            return;
        }

        // There is no failure, or the first success has overruled it, and expires after it.
        if (end.Failure.Length == 0 && before is null or { Failure: "" } && !isByHand && !correctsClock)
        {
            return;
        }

        // A run by hand repeats the period that has failed. Earlier releases compare times only within one key.
        if (before is { IsScheduled: true, Failure.Length: > 0 } && !end.IsScheduled)
        {
            end = end with { Key = before.Key };
        }

        _ends.RemoveAll(known => known.Name == end.Name);
        _ends.Add(end);
        _ends.RemoveRange(0, Math.Max(_ends.Count - CountMax, 0));
        _save?.Invoke(Encode());
    }

    /// <summary>Drops the failures on a node that have this text.</summary>
    public void Withdraw(string node, string failure)
    {
        if (_ends.RemoveAll(end => end.Node == node && end.Failure == failure) > 0)
        {
            _save?.Invoke(Encode());
        }
    }

    /// <returns>The newest first.</returns>
    public List<OnceEnd> List(long now) => [.. _ends.Where(end => !end.HasExpired(now)).Reverse()];

    public void Load(ReadOnlySpan<byte> body) => _ends.AddRange(new VarintReader(body).Items(OnceEnd.Read, CountMax));

    public byte[] Encode()
    {
        using ByteBuffer output = new();
        _ends.ForEach(end => end.Write(output));
        return output.Written.ToArray();
    }
}
