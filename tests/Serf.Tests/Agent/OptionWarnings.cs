using Serf.Agent.Configuration;

namespace Serf.Tests.Agent;

internal static class OptionWarnings
{
    extension(AgentOptions options)
    {
        /// <summary>The warnings as the agent prints them.</summary>
        public string[] WarningLines => [.. options.Warnings.Select(warning => warning.Line)];
    }
}
