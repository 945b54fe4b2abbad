using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Setup.Node;

/// <summary><c>-add-handler</c> and <c>-remove-handler</c>, which leave the other handlers alone.</summary>
/// <param name="setting">That of scripts, or that of persistent handlers, whose flags end with <c>-worker</c>.</param>
/// <param name="removed">Whole handlers, or the part before their <c>=</c>, with or without its options.</param>
internal sealed class HandlerEdits(ListSetting setting, List<string> added, List<string> removed)
{
    private string Word => setting == Settings.EventWorkers ? "worker" : "handler";

    /// <summary>Removes first, so that one command can replace a handler.</summary>
    /// <param name="own">The settings of the setup's file.</param>
    /// <param name="others">Those of the operator's files.</param>
    /// <exception cref="SerfException">
    /// A handler to remove is in one of the operator's files or is named in part.
    /// </exception>
    public void Apply(AgentConfig own, AgentConfig others, TextWriter warnings)
    {
        if (added.Count == 0 && removed.Count == 0)
        {
            return;
        }

        List<string> handlers = [.. own.Get(setting)];
        IReadOnlyList<string> foreign = others.Get(setting);
        foreach (string name in removed)
        {
            if (foreign.FirstOrDefault(handler => IsNamed(handler, name)) is { } found)
            {
                throw new SerfException($"-remove-{Word}: {GoText.Quote(found)} is in a file of yours"
                    + $"{others.PlaceOf(setting, found)}. Remove it there, and run 'serf reload'. "
                    + "Nothing was changed");
            }

            if (handlers.Find(handler => IsPartlyNamed(handler, name) && !IsRemoved(handler)) is { } wider)
            {
                throw new SerfException($"-remove-{Word}: {GoText.Quote(name)} is only a part of the filter of "
                    + $"{GoText.Quote(wider)}. To remove that handler, name its whole filter. Nothing was changed");
            }

            if (!handlers.Exists(handler => IsNamed(handler, name) || HasFilter(handler, name)))
            {
                warnings.Write($"Warning: this node has no {Word} {GoText.Quote(name)}\n");
            }
        }

        handlers.RemoveAll(handler => !added.Contains(handler) && IsRemoved(handler));
        handlers.AddRange([.. added.Where(static handler => handler.Length > 0).Except(handlers).Except(foreign)]);
        own.Remove(setting);
        own.Add(setting, handlers);
    }

    /// <summary>Refuses a list for <c>-event-handler</c> that would remove a handler which nobody has named.</summary>
    /// <param name="before">The handlers in the setup's file.</param>
    /// <param name="listed">Those that replace them.</param>
    /// <exception cref="SerfException">It would.</exception>
    public void ThrowIfOmitted(IReadOnlyList<string> before, List<string> listed)
    {
        HashSet<string> kept = [.. listed.Concat(added).Select(WithoutOptions)];
        if (before.FirstOrDefault(one => !kept.Contains(WithoutOptions(one)) && !IsRemoved(one)) is { } omitted)
        {
            throw new SerfException($"-event-{Word} lists all {Word}s, and omits {GoText.Quote(omitted)}. To add one, "
                + $"use -add-{Word}. To replace them all, put an empty '-event-{Word}=' first. Nothing was changed");
        }
    }

    private static string WithoutOptions(string handler) => handler.Split('=', 2) is [string words, string command]
        ? $"{HandlerRule.FiltersIn(words.Split(','))}={command}"
        : handler;

    private bool IsRemoved(string handler) =>
        removed.Exists(name => IsNamed(handler, name) || HasFilter(handler, name));

    private static bool IsPartlyNamed(string handler, string name) =>
        handler.Split('=', 2) is [string filters, _] && filters.Split(',').Contains(name);

    private static bool HasFilter(string handler, string name) => name.Length > 0
        && handler.Split('=', 2) is [string words, _] && HandlerRule.FiltersIn(words.Split(',')) == name;

    private static bool IsNamed(string handler, string name) =>
        handler == name || handler.StartsWith(name + "=", StringComparison.Ordinal);
}
