using System.Collections.Generic;
using Serf.Primitives.Diagnostics;

namespace Serf.Formats.Text;

/// <summary>A warning about the configuration.</summary>
/// <param name="Title">The words before the text in the output.</param>
internal sealed record AgentWarning(string Text, string Title = "Warning")
{
    public string Line => $"{Title}: {Text}";
}

/// <summary>Keeps the warnings that a start would log.</summary>
internal sealed class WarningLog : ILog
{
    public List<AgentWarning> Warnings { get; } = [];

    public void Write(LogLevel level, string text)
    {
        if (level >= LogLevel.Warn)
        {
            Warnings.Add(new(text));
        }
    }
}
