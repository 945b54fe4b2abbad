using System;
using System.Collections.Generic;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Stores;

// Damage to one file while the node is down, and syncs that fail.
internal sealed partial class SimStore
{
    private const int PageSize = 512;
    private const int CopyShare = 50;

    // Bytes that a failed sync has not written. The kernel has them until the power fails, and takes them for
    // written: the next sync succeeds.
    private readonly List<(string Name, int From, int To)> _lostPages = [];

    // An earlier content of some file, as a backup or a disk that forgets may have it.
    private (string Name, byte[] Content)? _older;

    /// <summary>A file was damaged between two lives, or the last events were lost with the power.</summary>
    public bool WasDamaged { get; private set; }

    /// <summary>The next crash damages a file.</summary>
    public bool IsDiskFaulty { get; set; }

    private void Damage()
    {
        KeyValuePair<string, byte[]>[] files = [.. _files.Files.Where(file => file.Value.Length > 0)];
        if (files.Length == 0)
        {
            return;
        }

        world.Report.See(CoveragePoint.StoreDamaged);
        WasDamaged = true;
        (string name, byte[] content) = files[world.Random.Below(files.Length)];
        int place = world.Random.Below(content.Length);
        byte[] damaged = [.. content];
        switch (world.Random.Below(6))
        {
            case 0:
                damaged[place] ^= (byte)(1 << world.Random.Below(8));
                break;
            case 1:
                place -= place % PageSize;
                damaged.AsSpan(place, Math.Min(PageSize, damaged.Length - place)).Clear();
                break;
            case 2:
                damaged = damaged[..place];
                break;
            case 3:
                _files.Unreadable = (name, place);
                break;
            case 4 when _older is { } older && _files.Files.ContainsKey(older.Name):
                world.Report.See(CoveragePoint.StoreFileOlder);
                (name, damaged) = older;
                _older = null;
                break;
            default:
                _files.Remove(name);
                return;
        }

        _files.Files[name] = damaged;
    }

    private void CopyNowAndThen(string file)
    {
        if (_older is null && world.Random.Below(CopyShare) == 0
            && _files.Files.TryGetValue(file, out byte[]? content))
        {
            _older = (file, content);
        }
    }

    /// <returns>Why the file was not synced, or null.</returns>
    private string? SyncFault(string file, int synced, int size)
    {
        if (synced >= size || !world.Random.Happens(world.Options.Stores!.SyncFaults))
        {
            return null;
        }

        world.Report.See(CoveragePoint.StoreSyncFailed);
        _lostPages.Add((file, synced, size));
        return $"sync {file}: input/output error";
    }

    private void LosePages()
    {
        foreach ((string name, int from, int to) in _lostPages)
        {
            if (_files.Files.TryGetValue(name, out byte[]? content) && from < content.Length)
            {
                world.Report.See(CoveragePoint.StorePagesLost);
                byte[] damaged = [.. content];
                damaged.AsSpan(from, Math.Min(to, content.Length) - from).Clear();
                _files.Files[name] = damaged;
            }
        }

        _lostPages.Clear();
    }
}
