using System.Collections.Generic;
using Serf.Primitives.Diagnostics;

namespace Serf.Fixtures;

/// <summary>Adds log lines to a list.</summary>
internal sealed class ListLog(List<string> lines) : ILog
{
    public void Write(LogLevel level, string text) => lines.Add($"[{level}] {text}");
}
