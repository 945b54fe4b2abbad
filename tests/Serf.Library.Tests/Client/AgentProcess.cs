using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading.Tasks;
using Xunit;

namespace Serf.Library.Tests.Client;

/// <summary>An agent on an address of its own in 127.9.0.0/16, which no other tests use.</summary>
internal sealed class AgentProcess : IDisposable
{
    private const int ClaimPort = 17000;
    private const int GossipPort = 17946;
    private const int RpcPort = 17373;

    private readonly string _program;
    private readonly Socket _claim = new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);
    private readonly IPAddress _ip;
    private readonly List<string> _lines = [];
    private Process? _process;

    public AgentProcess(string program, string name)
    {
        Assert.SkipWhen(
            program == Peer && !File.Exists(Peer) && Environment.GetEnvironmentVariable("SERF_PEER_REQUIRED") != "1",
            "HashiCorp Serf is not installed (SERF_PEER names another place).");
        (_program, Name) = (program, name);
        _ip = Claim();
        RpcAddress = $"{_ip}:{RpcPort}";
    }

    /// <summary>SERF_BINARY, or else the build of the same configuration as these tests.</summary>
    public static string Ours { get; } = Environment.GetEnvironmentVariable("SERF_BINARY") ?? Path.GetFullPath(
        Path.Combine(AppContext.BaseDirectory, "../../Serf", new DirectoryInfo(AppContext.BaseDirectory).Name, "serf"));

    public static string Peer { get; } = Environment.GetEnvironmentVariable("SERF_PEER") ?? "/usr/bin/serf";

    public string Name { get; }

    public string Folder { get; } = Directory.CreateTempSubdirectory("serf-").FullName;

    /// <summary>The warnings in the log.</summary>
    public ConcurrentQueue<string> Warnings { get; } = [];

    public string RpcAddress { get; set; }

    public string GossipAddress => $"{_ip}:{GossipPort}";

    /// <summary>All threads have stopped, which takes a moment after the signal.</summary>
    public bool IsStopped => Directory.GetDirectories($"/proc/{_process!.Id}/task")
        .All(static task => File.ReadAllText(task + "/stat").Contains(") T ", StringComparison.Ordinal));

    /// <summary>Writes a signing key.</summary>
    /// <returns>Its public key.</returns>
    public static async Task<string> KeygenAsync(string path)
    {
        using Process keygen = Process.Start(
            new ProcessStartInfo(Ours, ["keygen", "-sign=" + path])
            {
                RedirectStandardOutput = true,
                RedirectStandardError = true,
            })!;
        return (await keygen.StandardOutput.ReadToEndAsync()).Trim();
    }

    /// <summary>Starts the agent, also after <see cref="Kill"/>, and waits until it serves clients.</summary>
    public async Task StartAsync(params IEnumerable<string> flags)
    {
        TaskCompletionSource running = new(TaskCreationOptions.RunContinuationsAsynchronously);
        ProcessStartInfo start = new(
            _program,
            ["agent", "-node=" + Name, "-bind=" + GossipAddress, "-rpc-addr=" + RpcAddress, "-profile=local", .. flags])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
            Environment = { ["STATE_DIRECTORY"] = Folder },
        };
        _process?.Dispose();
        _process = Process.Start(start)!;
        _process.OutputDataReceived += Take;
        _process.ErrorDataReceived += Take;
        _process.BeginOutputReadLine();
        _process.BeginErrorReadLine();
        await Task.WhenAny(running.Task, _process.WaitForExitAsync()).WaitAsync(TimeSpan.FromMinutes(1));
        lock (_lines)
        {
            Assert.True(running.Task.IsCompleted, string.Join('\n', _lines));
        }

        void Take(object sender, DataReceivedEventArgs line)
        {
            if (line.Data?.Contains("[WARN]", StringComparison.Ordinal) == true)
            {
                Warnings.Enqueue(line.Data);
            }

            lock (_lines)
            {
                if (line.Data is { } text && !running.Task.IsCompleted)
                {
                    _lines.Add(text);
                    _ = text.Contains("Serf agent running", StringComparison.Ordinal) && running.TrySetResult();
                }
            }
        }
    }

    /// <summary>Runs a command against this agent.</summary>
    public async Task<(int Code, string Output)> RunAsync(string command, params string[] words)
    {
        using Process process = Process.Start(new ProcessStartInfo(_program, [command, "-rpc-addr=" + RpcAddress, .. words])
        {
            RedirectStandardOutput = true,
            RedirectStandardError = true,
        })!;
        try
        {
            string[] output = await Task
                .WhenAll(process.StandardOutput.ReadToEndAsync(), process.StandardError.ReadToEndAsync())
                .WaitAsync(TimeSpan.FromMinutes(2));
            await process.WaitForExitAsync();
            return (process.ExitCode, string.Concat(output));
        }
        finally
        {
            process.Kill();
        }
    }

    /// <returns>The output of a command that must succeed.</returns>
    public async Task<string> SucceedAsync(string command, params string[] words)
    {
        (int code, string output) = await RunAsync(command, words);
        Assert.True(code == 0, output);
        return output;
    }

    /// <inheritdoc cref="Contract.ClusterFixture.JoinAsync"/>
    public async Task JoinAsync(string address)
    {
        (int code, string output) = await RunAsync("join", address);
        for (int attempt = 1; code != 0 && Contract.ClusterFixture.MayRepeatJoin(output, attempt); attempt++)
        {
            (code, output) = await RunAsync("join", address);
        }

        Assert.True(code == 0, output);
    }

    public Task WaitForExitAsync() => _process!.WaitForExitAsync().WaitAsync(TimeSpan.FromMinutes(2));

    public void Kill()
    {
        _process?.Kill();
        _process?.WaitForExit(TimeSpan.FromMinutes(1));
    }

    /// <param name="name">Such as STOP.</param>
    public void Signal(string name)
    {
        using Process kill = Process.Start("sh", ["-c", $"kill -{name} {_process!.Id}"]);
        kill.WaitForExit();
    }

    public void Dispose()
    {
        Kill();
        _process?.Dispose();
        _claim.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    // Another run of the tests may use the same machine.
    private IPAddress Claim()
    {
        while (true)
        {
            IPAddress ip = new([127, 9, (byte)Random.Shared.Next(256), (byte)Random.Shared.Next(1, 255)]);
            try
            {
                _claim.Bind(new IPEndPoint(ip, ClaimPort));
                return ip;
            }
            catch (SocketException taken) when (taken.SocketErrorCode == SocketError.AddressAlreadyInUse)
            {
            }
        }
    }
}
