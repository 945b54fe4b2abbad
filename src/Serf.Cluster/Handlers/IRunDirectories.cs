using System;
using System.Collections.Generic;
using Serf.Cluster.Files;

namespace Serf.Cluster.Handlers;

/// <summary>The copies of files, and the syncs, that some runs need (<see cref="RunNeeds"/>).</summary>
internal interface IRunDirectories
{
    /// <summary>Makes the working directory of a run, with a copy of each file.</summary>
    /// <param name="onCompleted">Receives its path, and null or an error. Possibly within this call.</param>
    void MakeDirectory(EventId id, List<GrantedFile> files, Action<string, string?> onCompleted);

    /// <summary>The run has ended, or will not start.</summary>
    void RemoveDirectory(string path);

    /// <summary>Waits until all file systems have written what programs have changed so far.</summary>
    /// <param name="onSynced">Runs on the handler thread, with null or the error.</param>
    void SyncDisks(Action<string?> onSynced);
}
