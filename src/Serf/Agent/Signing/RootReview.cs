using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Agent.Configuration;
using Serf.Cluster.Handlers;
using Serf.Cluster.Signing;
using Serf.Formats.Text;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Agent.Signing;

/// <summary>Finds what any member can start as root on a node that was set up with <c>-root</c>.</summary>
internal static class RootReview
{
    /// <summary>The file with which <c>-root</c> requires a signature for every name.</summary>
    public const string FileName = "00-root.json";

    /// <param name="paths">The files and directories of the configuration.</param>
    public static bool IsRoot(IReadOnlyList<string> paths) =>
        paths.Any(static path => Libc.TryStat($"{path}/{FileName}", out _));

    /// <summary>For a node that runs as root, or is about to.</summary>
    /// <exception cref="SerfException">The entry <c>*</c> is open.</exception>
    public static void ThrowIfAllOpen(AgentConfig config)
    {
        if (config.Get(Settings.Signers).TryGetValue(Signers.Widest, out List<string>? list) && Signers.IsOpen(list))
        {
            throw new SerfException("with -root, \"*\" cannot allow unsigned events, because any member could start "
                + "every handler as root. Open single names, or a prefix such as \"myapp.*\"");
        }
    }

    /// <param name="paths">The files and directories of the configuration.</param>
    public static List<AgentWarning> Of(AgentOptions options, IReadOnlyList<string> paths)
    {
        List<AgentWarning> warnings = [];
        if (!IsRoot(paths))
        {
            return warnings;
        }

        foreach (ListSetting setting in (ListSetting[])[Settings.EventHandlers, Settings.EventWorkers])
        {
            foreach (string specification in options.Get(setting))
            {
                if (HandlerRule.Parse(specification, setting == Settings.EventWorkers).Any(static rule =>
                    rule.Filter.Type == "*" || rule.Filter.Type.StartsWith("member-", StringComparison.Ordinal)))
                {
                    warnings.Add(new(
                        $"The event handler {GoText.Quote(specification)} runs as root for member events, whose "
                        + "names and tags are not signed" + options.Config.PlaceOf(setting, specification)));
                }
            }
        }

        return warnings;
    }
}
