using System;
using System.Collections.Generic;
using System.IO;

namespace Serf.Blackbox.Harness;

/// <summary>
/// One shell that is given commands piece by piece, as a terminal is. It has a network and a process space of
/// its own: what it has started ends with it.
/// </summary>
public sealed class PageShell : IDisposable
{
    // Reads names of scripts. Each runs in this shell, so that it finds the variables of those before.
    private const string Loop = """
        mkfifo "$0/scripts"
        exec 3<>"$0/scripts"
        while read -r script <&3; do
            . "$script" >"$script.output" 2>&1 3<&-
            echo $? >"$script.new"
            mv "$script.new" "$script.status"
        done
        """;

    private readonly string _scripts = Directory.CreateTempSubdirectory("serf-shell-").FullName;
    private readonly SerfProcess _shell;
    private int _count;

    /// <param name="folder">Where the commands run.</param>
    public PageShell(string folder)
    {
        string program = Path.Combine(_scripts, "serf");
        if (TestUser.IsActive)
        {
            // The shell needs root for its namespaces. Handlers and commands, which find this script too, are not root.
            string prefix = string.Join(' ', Array.ConvertAll(TestUser.Prefix, static word => $"'{word}'"));
            string script = $"#!/bin/sh\n[ \"$(id -u)\" = 0 ] || exec '{Binaries.Ours}' \"$@\"\nexec {prefix} '{Binaries.Ours}' \"$@\"\n";
            File.WriteAllText(program + ".text", script);
            NetworkHost.RunOutside("sh", "-c", "install -m 755 \"$0.text\" \"$0\" && chmod 755 \"$1\"", program, _scripts);
        }
        else
        {
            File.CreateSymbolicLink(program, Binaries.Ours);
        }

        Dictionary<string, string> environment = new()
        {
            ["PATH"] = $"{_scripts}:{Environment.GetEnvironmentVariable("PATH")}",
        };
        string isolated = Path.Combine(Binaries.RepositoryRoot(), "build", "isolated.sh");
        _shell = new SerfProcess("sh", [isolated, "sh", "-c", Loop, _scripts], environment, folder);
    }

    /// <returns>The output of the commands.</returns>
    public string Run(string commands)
    {
        string script = Path.Combine(_scripts, $"{++_count}.sh");
        string pipe = Path.Combine(_scripts, "scripts");
        File.WriteAllText(script, commands);
        Eventually.True("the shell is there", TimeSpan.FromSeconds(10), () => File.Exists(pipe), _shell.Describe);
        File.WriteAllText(pipe, script + "\n");
        Eventually.True(
            commands, TimeSpan.FromSeconds(60), () => File.Exists($"{script}.status"), _shell.Describe);
        string output = File.ReadAllText($"{script}.output");
        string status = File.ReadAllText($"{script}.status").Trim();
        return status == "0" ? output : $"{output}status {status}\n";
    }

    public void Dispose()
    {
        _shell.Dispose();
        Directory.Delete(_scripts, recursive: true);
    }
}
