using System;

namespace Serf.Linux.Runtime;

/// <summary>No agent runs here.</summary>
internal static class Callers
{
    public static Func<string, string?>? VariablesFromAgent() => null;

    public static bool IncludeAgent() => false;
}
