using System;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Text.RegularExpressions;

namespace Serf.Blackbox.Harness;

/// <summary>With SERF_THROUGH_SSH=1, our client commands reach agents on loopback addresses through a fake ssh.</summary>
internal static partial class ThroughSsh
{
    // Other hosts belong to tests that have an ssh of their own, later in the PATH.
    private const string Script = """
        #!/bin/sh
        host=$(while [ "$1" != -- ]; do shift; done; echo "$2")
        case $host in
        127.*) SERF_RPC_ADDR=$host:$FAKE_SSH_PORT exec "$FAKE_SSH_PROGRAM" dial-stdio ;;
        *) PATH=${PATH#*:} exec ssh "$@" ;;
        esac
        """;

    private static readonly bool _isOn = Environment.GetEnvironmentVariable("SERF_THROUGH_SSH") == "1";

    // These are no clients, or refuse ssh.
    private static readonly string[] _local = ["agent", "init", "install", "reset", "once", "dial-stdio"];

    private static readonly Lazy<string> _directory = new(Install);

    /// <summary>Replaces the agent's address in the arguments and in the environment.</summary>
    public static void Apply(string file, IList<string> arguments, IDictionary<string, string?> environment)
    {
        if (!_isOn)
        {
            return;
        }

        // A shell may run a resume command, which has the replaced address.
        environment["PATH"] = $"{_directory.Value}:{environment["PATH"]}";
        (environment["FAKE_SSH_PROGRAM"], environment["FAKE_SSH_PORT"]) = (Binaries.Ours, $"{Agent.RpcPort}");
        int program = arguments.IndexOf(file);
        if (file != Binaries.Ours || program + 1 >= arguments.Count || Array.IndexOf(_local, arguments[program + 1]) >= 0)
        {
            return;
        }

        for (int index = program + 2; index < arguments.Count; index++)
        {
            arguments[index] = Address().Replace(arguments[index], "$1ssh://$2");
        }

        if (environment.TryGetValue("SERF_RPC_ADDR", out string? address) && address is not null)
        {
            environment["SERF_RPC_ADDR"] = Address().Replace(address, "$1ssh://$2");
        }
    }

    /// <summary>Removes the line by which some commands name the remote node.</summary>
    public static string Comparable(string error) => _isOn ? NodeLine().Replace(error, "") : error;

    private static string Install()
    {
        string directory = Directory.CreateTempSubdirectory("serf-ssh-").FullName;
        AppDomain.CurrentDomain.ProcessExit += (_, _) => Directory.Delete(directory, recursive: true);

        // A file that this process has open for writing could be busy in a child. SerfProcess would call this class.
        using Process shell = Process.Start(
            "sh", ["-c", "printf '%s\\n' \"$0\" >\"$1/ssh\" && chmod 755 \"$1\" \"$1/ssh\"", Script, directory]);
        shell.WaitForExit();
        return directory;
    }

    [GeneratedRegex(@"^(-rpc-addr=)?(127\.[\d.]+):17373$")]
    private static partial Regex Address();

    [GeneratedRegex(@"^Node .*, through ssh://127\.[\d.]+\n")]
    private static partial Regex NodeLine();
}
