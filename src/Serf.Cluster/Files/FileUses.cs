using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Persistence;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>
/// The deploys and events that have a <see cref="FileSet"/> (<c>docs/protocol/files.md#deleted-deploys</c>).
/// They are saved beside the files, because the table of kept names forgets old versions and attempts.
/// </summary>
internal sealed class FileUses
{
    public const int SizeMax = 16384;

    private static readonly ChecksumFormat _format = new(version: 1, SizeMax, "The files go by their age");

    // The highest serial with these files, of each name that was not deleted since.
    private readonly SortedDictionary<ByteString, ulong> _deploys = [];
    private bool _hasEvent;

    /// <summary>A deploy has had the files. Only then are the uses saved.</summary>
    public bool HadDeploy { get; private set; }

    /// <summary>The disk lacks a change.</summary>
    public bool IsUnsaved { get; set; }

    /// <summary>Only deploys have had the files, and each was deleted since.</summary>
    public bool AreDeleted => HadDeploy && !_hasEvent && _deploys.Count == 0;

    /// <summary>A file that is damaged or of a later version counts as an event, so it is never replaced.</summary>
    public static FileUses Read(ReadOnlySpan<byte> file)
    {
        VarintReader fields = new(_format.Unwrap(file).Body);
        FileUses uses = new() { HadDeploy = true, _hasEvent = fields.Number(1) == 1 };
        while (!fields.Rest.IsEmpty)
        {
            uses._deploys[ByteString.Copy(fields.Text())] = fields.Number();
        }

        uses._hasEvent |= fields.IsDamaged;
        return uses;
    }

    public byte[] Encode()
    {
        using ByteBuffer body = new();
        Varint.Write(_hasEvent ? 1UL : 0UL, body);
        foreach ((ByteString name, ulong serial) in _deploys)
        {
            Varint.WriteText(name.Span, body);
            Varint.Write(serial, body);
        }

        return _format.Wrap(body.Written);
    }

    public void Add(UserEvent userEvent)
    {
        if (userEvent.Marks.IsDeploy)
        {
            AddDeploy(userEvent.Name, userEvent.Marks.Keep!.Serial);
        }
        else if (!userEvent.Marks.IsNowOrNever)
        {
            // A member that is down fetches the files of an event later, but never those of a command.
            AddEvent();
        }
    }

    public void AddEvent()
    {
        IsUnsaved |= HadDeploy && !_hasEvent;
        _hasEvent = true;
        _deploys.Clear();
    }

    /// <returns>Whether these deletions have ended the last use.</returns>
    public bool Delete(List<UserEvent> deletions)
    {
        int count = _deploys.Count;
        foreach (UserEvent deletion in deletions.TakeWhile(_ => _deploys.Count > 0))
        {
            if (_deploys.TryGetValue(deletion.Name, out ulong serial) && serial < deletion.Marks.Keep!.Serial)
            {
                _deploys.Remove(deletion.Name);
                IsUnsaved = true;
            }
        }

        return count > 0 && AreDeleted;
    }

    private void AddDeploy(ByteString name, ulong serial)
    {
        IsUnsaved |= !HadDeploy;
        HadDeploy = true;

        // No deletion removes the files of an event, so the names do not matter then.
        if (!_hasEvent && (!_deploys.TryGetValue(name, out ulong known) || known < serial))
        {
            _deploys[name] = serial;
            IsUnsaved = true;
        }
    }
}
