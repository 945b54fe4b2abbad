using System.Collections.Generic;
using Serf.Cluster.Marks;
using Serf.Primitives;

namespace Serf.Cluster.Files;

// The files of deleted deploys go like those of a command (docs/protocol/files.md#deleted-deploys).
internal sealed partial class FileStore
{
    private List<UserEvent> _steps = [];
    private List<UserEvent> _deletions = [];

    /// <summary>Records which files the kept names have, and lets those go that only deleted deploys had.</summary>
    /// <param name="steps">The versions, attempts and deletions of all names.</param>
    public void RecordSteps(List<UserEvent> steps, Instant now)
    {
        _steps = steps;
        _deletions = steps.FindAll(static step => step.Marks.Keep!.Step == KeepStep.Deletion);
        foreach (UserEvent step in steps)
        {
            if (step.Files is { } files)
            {
                Find(files.Id)?.Uses.Add(step);
            }
        }

        foreach (FileSet set in _sets.All)
        {
            UpdateUses(set, now);
        }
    }

    // An attempt enters the table before its files arrive.
    private FileUses UsesInTable(ByteString id)
    {
        FileUses uses = new();
        _steps.FindAll(step => step.Files?.Id == id).ForEach(uses.Add);
        return uses;
    }

    private void RestoreUses(List<UserEvent> steps, Instant now)
    {
        RecordSteps(steps, now);
        foreach (FileSet set in _sets.All)
        {
            if (set.Uses.AreDeleted)
            {
                DropSoon(set, now);
            }
            else if (set is { Purpose: FilePurpose.Events, Uses.HadDeploy: false })
            {
                // Neither a command nor a deploy is known to have brought the files.
                set.Uses.AddEvent();
            }
        }
    }

    private void UpdateUses(FileSet set, Instant now)
    {
        if (set.Uses.Delete(_deletions))
        {
            DropSoon(set, now);
        }

        // A write that has failed is repeated with the next step or event.
        if (set.Uses.IsUnsaved)
        {
            set.Uses.IsUnsaved = false;
            byte[] file = set.Uses.Encode();
            Write(() => host.SaveUses(set.Id, file), (error, _) => set.Uses.IsUnsaved |= error is not null);
        }
    }
}
