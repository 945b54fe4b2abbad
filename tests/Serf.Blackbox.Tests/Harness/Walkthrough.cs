using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Harness;

/// <summary>
/// A page whose examples are run as written: blocks marked "sh" are commands, and a block marked "text" right after
/// them is all that they print. The order of lines does not count, nor do times and keys.
/// </summary>
public sealed partial class Walkthrough
{
    private const string Fence = "```";

    // A reader who sees something else looks again.
    private static readonly TimeSpan _patience = TimeSpan.FromSeconds(30);

    private readonly List<Step> _steps = [];

    /// <param name="path">The path of the page.</param>
    public Walkthrough(string path)
    {
        string[] lines = File.ReadAllLines(path);
        for (int index = 0; index < lines.Length; index++)
        {
            string fence = lines[index];
            if (!fence.StartsWith(Fence, StringComparison.Ordinal))
            {
                continue;
            }

            int start = index + 1;
            index = Array.IndexOf(lines, Fence, start);
            string text = string.Join('\n', lines[start..index]) + "\n";
            if (fence == Fence + "sh")
            {
                _steps.Add(new Step(start + 1, text));
            }
            else if (fence == Fence + "text")
            {
                _steps[^1].Output = text;
            }
        }
    }

    public int StepCount => _steps.Count;

    /// <summary>
    /// Runs all commands in one shell, in a network of their own, so that each address is free.
    /// </summary>
    /// <param name="folder">For the files of the page.</param>
    public void Run(string folder)
    {
        using PageShell shell = new(folder);
        foreach (Step step in _steps)
        {
            if (step.IsLook)
            {
                string printed = string.Empty;
                Eventually.True(
                    $"line {step.Line}: {step.Commands}prints\n{step.Output}",
                    _patience,
                    () => Comparable(printed = shell.Run(step.Commands)) == Comparable(step.Output),
                    () => $"but\n{printed}",
                    TimeSpan.FromMilliseconds(100));
                continue;
            }

            string output = shell.Run(step.Commands);
            if (Comparable(output) != Comparable(step.Output))
            {
                throw new InvalidOperationException(
                    $"line {step.Line}: {step.Commands}prints\n{output}instead of\n{step.Output}");
            }

            foreach (Match log in AgentLog().Matches(step.Commands))
            {
                AwaitStart(Path.Combine(folder, log.Groups["file"].Value));
            }
        }
    }

    /// <summary>Runs all commands as one script, so that nothing waits or repeats unless the page does.</summary>
    /// <param name="folder">For the files of the page.</param>
    public void Paste(string folder)
    {
        using PageShell shell = new(folder);
        string expected = string.Concat(_steps.Select(step => step.Output));
        string output = shell.Run(string.Concat(_steps.Select(step => step.Commands)));
        if (Comparable(output) != Comparable(expected))
        {
            throw new InvalidOperationException($"The page prints\n{output}instead of\n{expected}");
        }
    }

    /// <summary>An agent is up before a reader has found the next command.</summary>
    private static void AwaitStart(string log) => Eventually.True(
        $"an agent writes {log}",
        _patience,
        () => File.Exists(log) && File.ReadAllText(log).Contains("Log data will now stream", StringComparison.Ordinal),
        () => File.Exists(log) ? File.ReadAllText(log) : string.Empty);

    private static string Comparable(string text)
    {
        IEnumerable<string> lines = Moment().Replace(text, "*").Split('\n').Select(line => line.TrimEnd());
        return string.Join('\n', lines.Where(line => line.Length > 0).Order(StringComparer.Ordinal));
    }

    /// <summary>A time of the log, a key, a round trip, the version of a build, the time of a run, an ID.</summary>
    [GeneratedRegex(@"\d{4}/\d\d/\d\d \d\d:\d\d:\d\d|[A-Za-z0-9+/]{43}=|[\d.]+ ms|""rtt_ms"": .*|(?<=Serf\.Native ).*"
        + @"|""serf_native"":""[^""]*""|\d{4}-\d\d-\d\dT[\d:.]+Z|(?<= after )[\d.]+m?s\b|\b\d+-[0-9a-f]{16}\b")]
    private static partial Regex Moment();

    [GeneratedRegex(@"> (?<file>\w+\.log) &")]
    private static partial Regex AgentLog();

    /// <summary>Commands that may be repeated until others have caught up.</summary>
    [GeneratedRegex(@"\A((serf (members|query|info|rtt|reachability|keys)|cat|grep|sort)\b[^>]*\n)+\z")]
    private static partial Regex Look();

    private sealed class Step(int line, string commands)
    {
        public int Line { get; } = line;

        public string Commands { get; } = commands;

        public string Output { get; set; } = string.Empty;

        public bool IsLook => Output.Length > 0 && Look().IsMatch(Commands);
    }
}
