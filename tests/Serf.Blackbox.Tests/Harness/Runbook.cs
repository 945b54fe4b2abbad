using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;

namespace Serf.Blackbox.Harness;

/// <summary>
/// A page whose code blocks are run, to test what readers copy. These blocks open with three backquotes, a language
/// and a name.
/// </summary>
public sealed class Runbook
{
    private const string Fence = "```";

    private readonly Dictionary<string, string> _blocks = [];

    /// <param name="paths">One page, or several whose blocks have different names.</param>
    public Runbook(params string[] paths)
    {
        string? name = null;
        foreach (string line in paths.SelectMany(File.ReadLines))
        {
            if (!line.StartsWith(Fence, StringComparison.Ordinal))
            {
                _ = name is null ? string.Empty : _blocks[name] += line + "\n";
                continue;
            }

            string[] words = line[Fence.Length..].Split(' ', StringSplitOptions.RemoveEmptyEntries);
            name = name is null && words is [_, string named] ? named : null;
            if (name is not null)
            {
                _blocks.Add(name, string.Empty);
            }
        }
    }

    /// <param name="pages">Their file names in the manual.</param>
    public static Runbook Of(params string[] pages) =>
        new([.. pages.Select(page => Path.Combine(Binaries.RepositoryRoot(), "docs", page))]);

    public IReadOnlyCollection<string> Names => _blocks.Keys;

    public string this[string name] => _blocks[name];

    /// <summary>Runs the named blocks in one shell, which stops at the first failing command.</summary>
    /// <param name="variables">Variables to set before the first block.</param>
    /// <param name="names">The names of the blocks.</param>
    /// <returns>The output of the blocks.</returns>
    public string Run(IReadOnlyDictionary<string, string> variables, params string[] names)
    {
        string script = string.Concat(names.Select(name => _blocks[name]));
        using SerfProcess shell = new("/bin/sh", ["-eux", "-c", script], variables);
        int status = shell.WaitForExit(TimeSpan.FromSeconds(120));
        return status == 0
            ? shell.Output
            : throw new InvalidOperationException(
                $"{string.Join(", ", names)}: {status}\n{shell.Output}\n{shell.Error}");
    }
}
