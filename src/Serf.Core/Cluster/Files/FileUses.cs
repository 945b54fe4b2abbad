using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>The deploys and events that have the files of a <see cref="FileSet"/> in this agent.</summary>
internal sealed class FileUses
{
    // By name: the highest serials of a deploy with these files, and of a deletion.
    private readonly Dictionary<ByteString, (ulong Used, ulong Deleted)> _deploys = new(ByteString.Comparer);
    private bool _hasEvent;

    /// <summary>Only deploys have had the files, and each was deleted since.</summary>
    public bool AreDeleted =>
        !_hasEvent && _deploys.Count > 0 && _deploys.Values.All(static one => one.Used < one.Deleted);

    public void Add(UserEvent userEvent)
    {
        if (userEvent.IsDeploy)
        {
            (ulong used, ulong deleted) = _deploys.GetValueOrDefault(userEvent.Name);
            _deploys[userEvent.Name] = (Math.Max(used, userEvent.Keep!.Serial), deleted);
        }
        else
        {
            // A member that is down fetches the files of an event later, but never those of a command.
            _hasEvent |= userEvent.Command is null;
        }
    }

    public void Delete(ByteString name, ulong serial)
    {
        if (_deploys.TryGetValue(name, out (ulong Used, ulong Deleted) known))
        {
            _deploys[name] = (known.Used, Math.Max(known.Deleted, serial));
        }
    }
}
