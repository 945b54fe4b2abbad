using System;
using Serf.Primitives;

namespace Serf.Cluster.Files;

/// <summary>Fetches the files of a record or a job without running it, one time after another.</summary>
internal sealed class KeptFetch(NodeContext node, FileExchange files)
{
    private FileClaim? _claim;

    public bool IsRunning => _claim is not null;

    /// <param name="onEnded">Gets null or the error. It is not called after <see cref="Cancel"/>.</param>
    /// <param name="isForHandover">See <see cref="FileClaim.IsForHandover"/>.</param>
    public void Begin(UserEvent record, Action<string?, Instant> onEnded, bool isForHandover = false)
    {
        FileClaim claim = new(record, isReplaceable: false, ended => node.Later(at => End(ended, onEnded, at)))
        {
            IsForProgram = false,
            IsForJobCopy = record.Marks.Keep is null,
            IsForHandover = isForHandover,
        };
        _claim = claim;
        node.Later(at => files.Claim(claim, at));
    }

    public void Cancel()
    {
        if (_claim is { } claim)
        {
            _claim = null;
            node.Later(at => files.Release(claim, at));
        }
    }

    private void End(FileClaim claim, Action<string?, Instant> onEnded, Instant now)
    {
        if (_claim == claim)
        {
            Cancel();
            onEnded(claim.Error, now);
        }
    }
}
