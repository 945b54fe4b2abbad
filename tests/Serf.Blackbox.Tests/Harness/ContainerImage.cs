using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;

namespace Serf.Blackbox.Harness;

/// <summary>
/// Builds the root file system of one stage of a Dockerfile in a directory, and returns the command that starts its
/// container. It knows only the instructions of stages that begin with an empty root.
/// </summary>
public sealed class ContainerImage
{
    private readonly string _root;
    private readonly List<string> _environment = [];
    private string[] _entryPoint = [];
    private string[] _command = [];

    /// <param name="dockerfile">The path of the Dockerfile.</param>
    /// <param name="stage">The name of the stage.</param>
    /// <param name="context">The directory that COPY copies from.</param>
    /// <param name="replaced">Paths to copy instead, by the source in the Dockerfile.</param>
    /// <param name="root">The directory to create.</param>
    public ContainerImage(
        string dockerfile, string stage, string context, IReadOnlyDictionary<string, string> replaced, string root)
    {
        _root = root;
        Directory.CreateDirectory(root);
        foreach (string line in Instructions(dockerfile, stage))
        {
            string[] words = line.Split(' ', StringSplitOptions.RemoveEmptyEntries);
            switch (words[0])
            {
                case "COPY":
                    string[] paths = [.. words[1..].Where(word => !word.StartsWith("--", StringComparison.Ordinal))];
                    string source = replaced.GetValueOrDefault(paths[0], Path.Combine(context, paths[0]));
                    Copy(source, Path.Combine(root, paths[1].TrimStart('/')), words.FirstOrDefault(
                        word => word.StartsWith("--chown=", StringComparison.Ordinal))?["--chown=".Length..] ?? "0:0");
                    break;
                case "USER":
                    User = words[1];
                    break;
                case "ENTRYPOINT":
                    _entryPoint = Words(line);
                    break;
                case "CMD":
                    _command = Words(line);
                    break;
                case "STOPSIGNAL":
                    StopSignal = words[1];
                    break;
                case "ENV":
                    _environment.Add(words[1]);
                    break;
                case "WORKDIR" or "VOLUME" or "EXPOSE" or "HEALTHCHECK":
                    break;
                default:
                    throw new NotSupportedException(line);
            }
        }
    }

    /// <summary>The numbers of user and group, separated by a colon.</summary>
    public string User { get; private set; } = "0:0";

    public string StopSignal { get; private set; } = "SIGTERM";

    /// <summary>All files, sorted by path.</summary>
    public string[] Files => [.. Directory.EnumerateFiles(_root, "*", SearchOption.AllDirectories)
        .Select(file => "/" + Path.GetRelativePath(_root, file)).Order(StringComparer.Ordinal)];

    /// <summary>The command that runs the program as the first process of a process namespace.</summary>
    /// <param name="arguments">Arguments instead of CMD, as with `docker run`.</param>
    public string[] Run(params string[] arguments)
    {
        return
        [
            "unshare", "--pid", "--fork", "--kill-child", "--mount", "--ipc", "--uts",
            .. Execute([.. _entryPoint, .. arguments.Length > 0 ? arguments : _command]),
        ];
    }

    /// <summary>The command that runs another program in the same root, as `docker exec` does.</summary>
    public string[] Execute(params string[] command) =>
        ["env", .. _environment, "/usr/sbin/chroot", $"--userspec={User}", _root, .. command];

    // The instructions of a stage, after those of the stages that it is based on.
    private static string[] Instructions(string dockerfile, string stage)
    {
        string[] lines = [.. File.ReadLines(dockerfile)
            .SkipWhile(line => !line.EndsWith($" AS {stage}", StringComparison.Ordinal))
            .TakeWhile((line, index) => index == 0 || !line.StartsWith("FROM ", StringComparison.Ordinal))
            .Where(line => line.Length > 0 && line[0] != '#')];
        string parent = lines[0].Split(' ')[1];
        return parent == "scratch" ? lines[1..] : [.. Instructions(dockerfile, parent), .. lines[1..]];
    }

    private static string[] Words(string line) => JsonSerializer.Deserialize<string[]>(line[line.IndexOf('[')..])!;

    private static void Copy(string source, string target, string owner)
    {
        Directory.CreateDirectory(Path.GetDirectoryName(target)!);
        CliResult copy = CliResult.Of("cp", "-rLT", source, target);
        string[] copied = Directory.Exists(source)
            ? [.. Directory.GetFileSystemEntries(source).Select(entry => Path.Combine(target, Path.GetFileName(entry)))]
            : [target];
        CliResult own = CliResult.Of("chown", ["-R", owner, .. copied]);
        if (copy.ExitCode + own.ExitCode != 0)
        {
            throw new InvalidOperationException($"{source}: {copy.Error}{own.Error}");
        }
    }
}
