using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Files;
using Serf.Cluster.Handlers;
using Serf.Deploys.Runs;
using Serf.Primitives.Diagnostics;

namespace Serf.Deploys.Records;

/// <summary>
/// The working directory of a check. That of a deploy is the command's own. Where that is gone, as after a reboot, it
/// has new copies of the files. On the handler thread.
/// </summary>
internal sealed class CheckDirectory(
    UserEvent userEvent, IHandlerObserver observer, IHandlerHost host, ICommandHost processes, DeployDirectories left)
{
    private string? _path;
    private string? _filePath;

    // The command in whose directory the next try runs; null if the check has its own.
    private HandlerInvocation? _command;

    public HandlerInvocation Enter(HandlerInvocation check) =>
        check with { Directory = _command?.Directory ?? _path, FilePath = _command?.FilePath ?? _filePath };

    /// <param name="onEnded">Gets null or the error.</param>
    public void Prepare(Action<string?> onEnded)
    {
        if (_path is not null && !processes.HasDirectory(_path))
        {
            Remove();
        }

        _command = left.Find(userEvent);
        if (_command is not null || _path is not null)
        {
            onEnded(null);
        }
        else if (userEvent is { IsDeploy: true, Files: not null })
        {
            FileClaim claim = new(userEvent, isReplaceable: false, ended => host.Post(() => Copy(ended, onEnded)))
            {
                IsForCopy = true,
            };
            observer.ClaimFiles(claim);
        }
        else
        {
            Make([], onEnded);
        }
    }

    /// <summary>Removes the directory that was made for this check, if any.</summary>
    public void Remove()
    {
        if (_path is { } path)
        {
            (_path, _filePath) = (null, null);
            processes.RemoveDirectory(path);
        }
    }

    private void Copy(FileClaim claim, Action<string?> onEnded) => Make(claim.Files, error =>
    {
        observer.ReleaseFiles(claim);

        // Most checks need no file, and must not fail for a full disk.
        if ((error ?? claim.Error) is { } cause)
        {
            observer.Report(LogLevel.Warn, $"agent: The check of {userEvent.Name} runs without its files: {cause}");
        }

        if (error is null)
        {
            onEnded(null);
        }
        else
        {
            Make([], onEnded);
        }
    });

    private void Make(List<GrantedFile> files, Action<string?> onEnded)
    {
        // No event has the Lamport time 0, so nobody takes the directory for that of a command.
        EventId id = new(0, userEvent.Id.Hash + (ulong)host.Now + ((ulong)files.Count << 48));
        processes.MakeDirectory(id, files, (path, error) =>
        {
            _path = path;
            _filePath = files is [{ } first, ..] ? path + first.Path[first.Path.LastIndexOf('/')..] : null;
            if (error is not null)
            {
                Remove();
            }

            onEnded(error);
        });
    }
}
