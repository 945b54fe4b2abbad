using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Agent.Signing;
using Serf.Cli;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;

namespace Serf.Setup.Node;

/// <summary><c>-allow-unsigned</c> and <c>-require-signed</c> (<c>docs/security.md#open-names</c>).</summary>
/// <param name="opened">An empty one closes all names that the setup has opened before.</param>
internal sealed class OpenNameEdits(List<string> opened, List<string> closed, CliContext context)
{
    /// <summary>Checks the flags, before the setup changes anything.</summary>
    public void Check(bool isRoot)
    {
        if (opened.Find(static name => name.Length > 0 && !IsOneName(name)) is { } wrong)
        {
            throw new SerfException("-allow-unsigned: expected one event name, such as queue, or a prefix, such as "
                + $"'myapp.*', and not {GoText.Quote(wrong)}. Repeat the flag for each name. Nothing was changed");
        }

        if (opened.Find(closed.Contains) is { } both)
        {
            throw new SerfException($"{GoText.Quote(both)} has both -allow-unsigned and -require-signed");
        }

        if (isRoot)
        {
            AgentConfig flags = new();
            opened.ForEach(name => Open(name, flags));
            RootReview.ThrowIfAllOpen(flags);
        }
    }

    /// <param name="own">The settings of the setup's file.</param>
    /// <param name="others">Those of the operator's files.</param>
    /// <exception cref="SerfException">A name to close would stay open.</exception>
    public void Apply(AgentConfig own, AgentConfig others)
    {
        Close(name => opened.Contains("") || closed.Contains(name), own);
        opened.FindAll(static name => name.Length > 0).ForEach(name => Open(name, own));
        closed.ForEach(name => ThrowIfOpen(name, own, others));
    }

    /// <summary>Adds the inviter's open names, except where this node's flags or files decide.</summary>
    /// <inheritdoc cref="Apply" path="/param"/>
    public void Inherit(InheritedNames names, AgentConfig own, AgentConfig others, bool isRoot)
    {
        if (names.OmittedCount > 0)
        {
            context.Error.Write($"Warning: the {names.OmittedCount} open names of the inviting node take more than "
                + $"{InheritedNames.SizeMax / 1024} KiB, so this node inherits none. Open them with -allow-unsigned\n");
        }

        List<string> taken = names.Open.FindAll(
            name => !opened.Contains("") && !closed.Contains(name) && !others.Get(Settings.Signers).ContainsKey(name));
        if (isRoot && taken.Remove(Signers.Widest))
        {
            context.Error.Write("Warning: the inviting node has opened \"*\", which stays closed with -root\n");
        }

        taken.ForEach(name => Open(name, own));
        foreach (string name in names.Exceptions.Union(closed).Except(opened))
        {
            if (Signers.IsName(name) && taken.Exists(wider => Signers.Matches(wider, name))
                && !others.Get(Settings.Signers).ContainsKey(name))
            {
                own.Add(Settings.Signers, new(StringComparer.Ordinal) { [name] = [] });
                context.Error.Write($"Warning: {GoText.Quote(name)} needs a signature, and has no signers here yet. "
                    + "List them in the setting signers\n");
            }
        }
    }

    /// <summary>Says what any member can start here, if the flags are about that or have changed it.</summary>
    /// <param name="before">The settings before a repeated setup; null for a new node.</param>
    /// <param name="isBrief">Flags that have changed nothing are no news.</param>
    public void Report(AgentConfig? before, AgentConfig after, bool isRoot, bool isBrief)
    {
        Signers earlier = new(before?.Get(Settings.Signers) ?? []);
        Signers signers = new(after.Get(Settings.Signers));
        foreach (string name in earlier.OpenNames.Union(closed).Except(signers.OpenNames))
        {
            ReportClosed(name, signers, wasOpen: before is null || earlier.OpenNames.Contains(name));
        }

        WarnOfSize(after, signers);
        List<string> handlers = OpenHandlersOf(after, signers);
        bool isAsked = isBrief ? !earlier.OpenNames.SequenceEqual(signers.OpenNames) : opened.Count + closed.Count > 0;
        bool isNews = before is null || isAsked
            || handlers.Except(before.Get(Settings.EventHandlers)).Except(before.Get(Settings.EventWorkers)).Any();
        if (!isNews || signers.OpenNames.Count == 0)
        {
            return;
        }

        string names = string.Join(", ", signers.OpenNames.ConvertAll(static name => GoText.Quote(name)));
        context.Output.Write($"Open names, which any member may send without a signature: {names}\n");
        if (handlers.Count > 0)
        {
            string user = isRoot ? ", as root" : "";
            context.Output.Write($"Any member can start these handlers here with any payload{user}:\n");
            handlers.ForEach(handler => context.Output.Write($"  {VisibleText.Of(handler)}\n"));
        }

        foreach (string name in signers.OpenNames)
        {
            if (OpenHandlersOf(after, new([new(name, [Signers.Unsigned])])).Count == 0)
            {
                context.Output.Write($"No handler of this node runs for {GoText.Quote(name)} yet.\n");
            }
        }
    }

    // Lists, handlers, filters and flags are slips. A configuration file can still open such a name.
    private static bool IsOneName(string text) => Signers.IsName(text) && VisibleText.Of(text) == text
        && !text.AsSpan().ContainsAny(",= ") && !text.StartsWith('-')
        && text.Split(':', 2) is not ["user" or "query" or "one", _];

    private static void Open(string name, AgentConfig own)
    {
        if (!own.Get(Settings.Signers).TryGetValue(name, out List<string>? list) || !Signers.IsOpen(list))
        {
            own.Add(Settings.Signers, new(StringComparer.Ordinal) { [name] = [Signers.Unsigned] });
        }
    }

    private static void Close(Predicate<string> isClosed, AgentConfig own)
    {
        SortedDictionary<string, List<string>> entries = new(StringComparer.Ordinal);
        foreach ((string name, List<string> list) in own.Get(Settings.Signers))
        {
            if (!isClosed(name) || !Signers.IsOpen(list))
            {
                entries[name] = list;
            }
            else if (list.FindAll(static text => text != Signers.Unsigned) is { Count: > 0 } keys)
            {
                entries[name] = keys;
            }
        }

        own.Remove(Settings.Signers);
        if (entries.Count > 0)
        {
            own.Add(Settings.Signers, entries);
        }
    }

    private static void ThrowIfOpen(string name, AgentConfig own, AgentConfig others)
    {
        AgentConfig all = new();
        all.Merge(own);
        all.Merge(others);
        if (new Signers(all.Get(Settings.Signers)).EntryThatOpens(ByteString.FromText(name)) is not { } entry)
        {
            return;
        }

        string remedy = own.Get(Settings.Signers).TryGetValue(entry, out List<string>? list) && Signers.IsOpen(list)
            ? ". Close that prefix, and open the names that you need"
            : $" in a file of yours{others.PlaceOf(Settings.Signers, entry)}. Remove it there, and run 'serf reload'";
        throw new SerfException($"-require-signed: {GoText.Quote(name)} is open through the entry "
            + $"{GoText.Quote(entry)}{remedy}. Nothing was changed");
    }

    private static List<string> OpenHandlersOf(AgentConfig config, Signers signers)
    {
        return
        [
            .. config.Get(Settings.EventHandlers).Where(text => HandlerRule.Parse(text).Any(IsOpen)),
            .. config.Get(Settings.EventWorkers).Where(text => HandlerRule.Parse(text, isWorker: true).Any(IsOpen)),
        ];

        bool IsOpen(HandlerRule rule) => !rule.Filter.IsForMembers
            && (rule.Filter.Name.IsEmpty || signers.EntryThatOpens(rule.Filter.Name) is not null);
    }

    private void WarnOfSize(AgentConfig config, Signers signers)
    {
        if (signers.IsTooLargeToTell)
        {
            context.Error.Write($"Warning: the entries of signers take more than {SignerTable.SizeMax / 1024} KiB, so "
                + "nodes with other signers accept work that this node refuses. Use prefixes, such as 'myapp.*'\n");
        }

        if (InheritedNames.Of([.. config.Get(Settings.Signers)]).OmittedCount > 0)
        {
            context.Error.Write($"Warning: the open names take more than {InheritedNames.SizeMax / 1024} KiB, so "
                + "nodes that join through this one inherit none. Use prefixes, such as 'myapp.*'\n");
        }
    }

    private void ReportClosed(string name, Signers signers, bool wasOpen)
    {
        string shown = GoText.Quote(name);
        if (signers.Of(ByteString.FromText(name)) is null)
        {
            context.Error.Write($"Warning: {shown} still needs no signature: no entry of signers protects it\n");
        }
        else if (wasOpen)
        {
            context.Output.Write($"{shown} needs a signature here, also for events and jobs that are waiting.\n");
        }
        else
        {
            context.Error.Write($"Warning: this node has no open name {shown}\n");
        }
    }
}
