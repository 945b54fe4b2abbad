using System;
using System.Collections.Generic;
using System.ComponentModel;
using System.IO;
using System.Runtime.InteropServices;
using System.Threading.Tasks;
using Microsoft.Win32.SafeHandles;

namespace Serf.Blackbox.Harness;

/// <summary>A network namespace that stands for a host. A process keeps it alive until the tests end.</summary>
public sealed partial class NetworkHost : IDisposable
{
    /// <summary>The interface that connects a host to its network.</summary>
    public const string Link = "node";

    private const int NetworkNamespace = 0x40000000;

    // `ip` is often in a directory that only the superuser's PATH names.
    private static readonly Dictionary<string, string> _environment = new()
    {
        ["PATH"] = $"{Environment.GetEnvironmentVariable("PATH")}:/usr/sbin:/sbin",
    };

    private readonly SerfProcess _holder;

    public NetworkHost()
    {
        string script = $"echo ready; while kill -0 {Environment.ProcessId}; do sleep 1; done";
        _holder = new SerfProcess("unshare", ["-n", "sh", "-c", script]);
        _holder.WaitForOutput("ready\n");
        Ip("link set lo up");
    }

    /// <summary>The process by which `ip` names the namespace.</summary>
    public int Id => _holder.Id;

    /// <summary>A command prefix that runs a program on this host.</summary>
    public string[] Inside => ["nsenter", "-t", $"{Id}", "-n"];

    /// <summary>Runs a command in the network of the test itself. It must succeed.</summary>
    public static void RunOutside(params string[] words)
    {
        CliResult result = CliResult.Of(words[0], _environment, words[1..]);
        if (result.ExitCode != 0)
        {
            throw new InvalidOperationException(
                $"{string.Join(' ', words)}: {result.ExitCode} {result.Output}{result.Error}");
        }
    }

    /// <summary>Runs a command on this host. It must succeed.</summary>
    public void Run(params string[] words) => RunOutside([.. Inside, .. words]);

    /// <summary>Runs `ip` on this host, once for each group of arguments.</summary>
    public void Ip(params string[] commands) => Run("sh", "-ec", $"ip {string.Join("; ip ", commands)}");

    /// <summary>Connects to an RPC port on the loopback of this host, which works whatever happens to its link.</summary>
    public RpcConnection Connect(int port)
    {
        // A socket belongs to the namespace of the thread that creates it, so this needs a thread that ends afterwards.
        return Task.Factory.StartNew(Open, TaskCreationOptions.LongRunning).GetAwaiter().GetResult();

        RpcConnection Open()
        {
            using SafeFileHandle space = File.OpenHandle($"/proc/{Id}/ns/net");
            return SetNamespace((int)space.DangerousGetHandle(), NetworkNamespace) == 0
                ? RpcConnection.Open("127.0.0.1", port)
                : throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    public void Dispose() => _holder.Dispose();

    [LibraryImport("libc", EntryPoint = "setns", SetLastError = true)]
    private static partial int SetNamespace(int descriptor, int kind);
}
