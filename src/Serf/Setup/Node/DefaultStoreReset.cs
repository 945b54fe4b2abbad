using System;
using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Agent.Files;
using Serf.Agent.Store;
using Serf.Cli;
using Serf.Linux.Interop;
using Serf.Primitives;
using static Serf.Setup.Service.ServiceFiles;

namespace Serf.Setup.Node;

/// <summary><c>serf reset</c> for agents that were started without a setup, and have only a default store.</summary>
internal sealed class DefaultStoreReset(CliContext context)
{
    private readonly string _parent = DefaultStore.ParentOf(context.Environment);

    /// <param name="confirm">Is called when the plan is printed, and before anything is changed. It may throw.</param>
    /// <returns>False if the user has no default store.</returns>
    /// <exception cref="SerfException">An agent uses a store, or a file remains.</exception>
    public bool TryRun(Action confirm)
    {
        List<string> stores = List();
        if (stores.Count == 0)
        {
            return false;
        }

        // `serf leave` returns before the agent has closed its store.
        foreach (string store in stores)
        {
            StoreDirectory.AwaitEndingAgent(store);
            StoreDirectory.AwaitStoppingAgent(store, line => context.Output.Write(line + "\n"));
            ThrowIfInUse([store]);
        }

        context.Output.Write("This removes the stored events, jobs and keys in:\n"
            + string.Concat(stores.ConvertAll(static path => $"  {path}\n")));
        confirm();
        ThrowIfInUse(stores);
        foreach (string store in stores)
        {
            DirectoryTree.Remove(store);
            if (Exists(store))
            {
                throw new SerfException($"cannot remove {store}. Remove it yourself, and repeat this command");
            }
        }

        _ = Libc.RemoveDirectory(_parent);
        context.Output.Write("The next agent starts with an empty event store.\n");
        return true;
    }

    private static void ThrowIfInUse(List<string> stores)
    {
        if (stores.Find(StoreDirectory.IsInUse) is { } used)
        {
            throw new SerfException(
                $"an agent still uses {used}. Stop it, and repeat this command. No file was removed");
        }
    }

    private List<string> List()
    {
        List<string> names = [];
        if (_parent.Length > 0)
        {
            _ = Libc.ListDirectory(_parent, names);
        }

        names.Sort(StringComparer.Ordinal);
        return names.FindAll(static name => !name.StartsWith('.')).ConvertAll(name => $"{_parent}/{name}")
            .FindAll(static path => Exists(path + "/lock"));
    }
}
