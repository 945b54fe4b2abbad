using System;

namespace Serf.Linux.Runtime;

/// <summary>No agent runs here, and without <c>/proc</c> any caller may be a script.</summary>
internal static class Callers
{
    public static Func<string, string?>? VariablesFromAgent() => null;

    public static bool IncludeAgent() => false;

    public static bool HaveTyped(string _1, Func<string, string?> _2) => false;
}
