using System;
using System.Collections.Generic;

namespace Serf.Cluster.Files;

/// <summary>A run's request for the files of its event. They are not dropped until it is released.</summary>
/// <param name="isReplaceable">A newer event of the same name makes the fetch pointless.</param>
/// <param name="onEnded">Called once on the node's thread, unless the claim is released before.</param>
internal sealed class FileClaim(UserEvent userEvent, bool isReplaceable, Action<FileClaim> onEnded)
{
    public UserEvent Event => userEvent;

    public bool IsReplaceable => isReplaceable;

    /// <summary>Such an event, if the handler knows one. After a restart, the node knows none.</summary>
    public UserEvent? Replacement { get; init; }

    /// <summary>A program will get the files. Otherwise they are only fetched.</summary>
    public bool IsForProgram { get; init; } = true;

    /// <summary>The run needs room for a copy, and nobody claims the files again for its event.</summary>
    public bool IsForCopy { get; init; }

    /// <summary>A holder fetches the files of a job. No run waits for them.</summary>
    public bool IsForJobCopy { get; init; }

    /// <summary>A member that leaves relies on this copy, so even a payload is synced before it is granted.</summary>
    public bool IsForHandover { get; init; }

    /// <summary>The first file, once all are complete and verified.</summary>
    public string? Path => Files is [{ } first, ..] ? first.Path : null;

    /// <summary>All of them.</summary>
    public List<GrantedFile> Files { get; private set; } = [];

    /// <summary>For the run of a job whose payload is a file: the content of its file.</summary>
    public byte[]? Payload { get; private set; }

    public string? Error { get; private set; }

    /// <summary>Another attempt would end the same way.</summary>
    public bool IsFinal { get; private set; }

    /// <summary>A member that is down may have the payload, so the job waits for that, and holds no handler.</summary>
    public bool IsPostponed { get; set; }

    /// <summary>All members have said that they lack the payload, and none is down.</summary>
    public bool IsLost { get; set; }

    public bool IsWaiting => Path is null && Error is null;

    public void Grant(List<GrantedFile> files, byte[]? payload = null)
    {
        Payload = payload;
        Files = files;
        onEnded(this);
    }

    public void Fail(string error, bool isFinal = false)
    {
        (Error, IsFinal) = (error, isFinal);
        onEnded(this);
    }
}

/// <summary>A verified file in the store.</summary>
/// <param name="Mode">See <see cref="ManifestEntry.Mode"/>.</param>
internal sealed record GrantedFile(string Path, uint? Mode);
