using System;
using System.Collections.Generic;
using System.IO;
using System.Threading;
using Serf.Cli.Platform;
using Serf.Linux.Processes;
using Serf.Linux.Runtime;
using Serf.Primitives.Text;

namespace Serf.Cli.Client;

/// <summary>Makes the connections of one command through <c>ssh</c>; see docs/protocol/ssh.md.</summary>
/// <param name="messages">Receives what ssh and the server print during a login.</param>
/// <param name="mayPrompt">ssh may ask for a passphrase, or about a host key.</param>
internal sealed class SshDialer(SshAddress address, TextWriter messages, bool mayPrompt)
{
    private const string OtherServer = "name another with -rpc-addr=ssh://HOST or SERF_RPC_ADDR";
    private const int NotFoundStatus = 127;
    private const int SshFailedStatus = 255;

    // By default, sshd gives a person two minutes to answer its prompts.
    private const int LoginMilliseconds = 180_000;

    // A "Match exec" in the configuration may take a while.
    private const int ConfigMilliseconds = 10_000;

    // Text after which ssh waits this long is an instruction, such as to touch a security key, and no error.
    private const int InstructionMilliseconds = 1000;

    // Longer than a usual login. The system may take two minutes to give up on a server that is off.
    private const int SilenceMilliseconds = 5000;
    private const int TextLengthMax = 16 * 1024;
    private const int RefusalSizeMax = 1024;

    // Firewalls commonly block a host that connects six times in 30 seconds.
    private const int PauseMillisecondsMin = 1000;
    private const int PauseMillisecondsMax = 8000;

    // ssh has one exit code for all of its failures, and does not translate its messages.
    private static readonly string[] _refusals =
    [
        "Permission denied", "Host key verification failed", "authentication failures", "Bad configuration",
        "Bad owner",
    ];

    // One login at a time, so that prompts do not mix.
    private readonly Lock _lock = new();
    private readonly List<SshProcess> _unreaped = [];
    private string? _agentAddress;
    private string _shown = "";
    private RpcClientException? _failure;
    private long _retriesAt;
    private bool _hasNamedWait;
    private int _pause;

    /// <summary>Logs in. For a while after a failure it only repeats the error, so callers may poll.</summary>
    /// <exception cref="RpcClientException">No agent was reached.</exception>
    public SshProcess Connect()
    {
        lock (_lock)
        {
            if (_failure is not null && Environment.TickCount64 < _retriesAt)
            {
                throw new RpcClientException(_failure.Message, _failure.IsAway);
            }

            try
            {
                SshProcess ssh = LogIn();
                (_failure, _pause, _agentAddress) = (null, 0, ssh.AgentAddress);
                return ssh;
            }
            catch (RpcClientException exception)
            {
                _pause = Math.Clamp(2 * _pause, PauseMillisecondsMin, PauseMillisecondsMax);
                (_failure, _retriesAt) = (exception, Environment.TickCount64 + _pause);
                throw;
            }
        }
    }

    /// <summary>Asks ssh which <c>IdentityAgent</c> its configuration has for the server. That is no login.</summary>
    /// <returns>Null for none.</returns>
    /// <exception cref="RpcClientException">ssh did not start.</exception>
    public string? IdentityAgent()
    {
        using SshProcess ssh = new(address.Name, ["-G", .. address.Arguments()], hasTerminal: false);
        byte[] output = new byte[TextLengthMax];
        int size = 0;
        int count = -1;
        for (long end = Environment.TickCount64 + ConfigMilliseconds; count != 0 && Environment.TickCount64 < end;)
        {
            _ = ssh.TakeErrors();
            if (ssh.AwaitOutput(InstructionMilliseconds))
            {
                count = ssh.ReadOutput(output.AsSpan(size));
                size += count;
            }
        }

        ssh.Abort();
        ssh.EndLogin();
        string[] parts = ByteText.FromBytes(output.AsSpan(0, size)).Split("\nidentityagent ");
        return parts.Length > 1 ? parts[1].Split('\n')[0] : null;
    }

    private SshProcess LogIn()
    {
        bool hasTerminal = Terminal.HasControlling();

        // ssh gives up one interval after its last unanswered message: after 45 seconds.
        List<string> arguments =
        [
            "-T", "-a", "-x", "-oClearAllForwardings=yes", "-oRemoteCommand=none", "-oServerAliveInterval=15",
            "-oServerAliveCountMax=2",

            // A master that stayed would deny the forwardings to the user's own later sessions.
            "-oControlPersist=no",
        ];
        arguments.AddRange(mayPrompt ? [] : ["-oBatchMode=yes"]);

        // The limit would include a person's answer to the prompt of a jump host.
        bool mayAsk = hasTerminal && mayPrompt && _agentAddress is null;

        // Before version 8.5, the ssh of Windows always waits for the whole limit.
        arguments.AddRange(mayAsk || OperatingSystem.IsWindows() ? [] : ["-oConnectTimeout=10"]);
        arguments.AddRange(address.Arguments());
        _unreaped.RemoveAll(static one => one.Reap());
        SshProcess ssh = new(address.Name, arguments, hasTerminal);
        _unreaped.Add(ssh);
        try
        {
            ssh.AgentAddress = AwaitGreeting(ssh, mayAsk);
        }
        catch (RpcClientException)
        {
            ssh.Abort();
            ssh.Dispose();
            throw;
        }
        finally
        {
            ssh.EndLogin();
        }

        // A forced command ignores the socket. And a command must not go on with another agent while its own restarts.
        string wanted = _agentAddress ?? (address.Socket.Length > 0 ? "unix://" + address.Socket : ssh.AgentAddress);
        if (ssh.AgentAddress != wanted)
        {
            ssh.Dispose();
            throw Error($"the server has chosen the agent at {ssh.AgentAddress}, and not {wanted}");
        }

        return ssh;
    }

    /// <param name="mayAsk">A person is waiting, and ssh has no time limit.</param>
    /// <returns>The agent's address.</returns>
    private string AwaitGreeting(SshProcess ssh, bool mayAsk)
    {
        byte[] output = new byte[StdioGreeting.SearchSize];
        int size = 0;
        string text = "";
        long textAt = 0;
        long start = Environment.TickCount64;
        while (Environment.TickCount64 - start < LoginMilliseconds)
        {
            int count = -1;
            if (ssh.AwaitOutput(InstructionMilliseconds))
            {
                count = ssh.ReadOutput(output.AsSpan(size));
                size += count;
            }

            ExitStatus? status = count == 0 ? ssh.AwaitEnd() : null;
            textAt = text.Length == 0 ? Environment.TickCount64 : textAt;
            text += ssh.TakeErrors();
            text = text[Math.Max(text.Length - TextLengthMax, 0)..];
            if (count == 0)
            {
                throw Explain(status, text.Trim(), output.AsSpan(0, size));
            }

            string? agent = StdioGreeting.Find(output.AsSpan(0, size));
            if (agent is not null || Environment.TickCount64 - textAt >= InstructionMilliseconds)
            {
                Show(text);
                text = "";
            }

            if (agent is not null || size == output.Length)
            {
                return agent ?? throw Error("the login has printed more than 64 KiB, and serf has not started");
            }

            if (mayAsk && Environment.TickCount64 - start >= SilenceMilliseconds)
            {
                NameWait();
            }
        }

        throw Error("the login has not finished within three minutes", mayPass: true);
    }

    // The cursor may be behind a prompt of ssh, which this process cannot see.
    private void NameWait()
    {
        if (!_hasNamedWait)
        {
            _hasNamedWait = true;
            messages.Write($"\nWaiting for ssh to log in to {VisibleText.Of(address.Host)}. If that server is down, "
                + $"press Ctrl-C, and {OtherServer}\n");
        }
    }

    // A banner comes with each login.
    private void Show(string text)
    {
        if (text.Length > 0 && text != _shown)
        {
            _shown = text;
            messages.Write(VisibleText.Of(text.TrimEnd('\n'), hasLines: true) + "\n");
        }
    }

    private RpcClientException Explain(ExitStatus? status, string text, ReadOnlySpan<byte> output)
    {
        // A forced command or nologin gives its reason on stdout.
        string refusal = ByteText.FromBytes(output[Math.Max(output.Length - RefusalSizeMax, 0)..])
            .Replace("\r", "", StringComparison.Ordinal).Trim();
        string reason = text.Length > 0 ? text
            : $"ssh has ended before serf has started ({status?.ToString() ?? "it has closed its output"})";
        return status?.ExitCode switch
        {
            NotFoundStatus => Error(
                $"serf is not in the PATH of ssh commands on {address.Host}, or is too old for 'serf dial-stdio'. "
                + "Install this release there as /usr/local/bin/serf"),
            StdioGreeting.AwayStatus => Error(reason, mayPass: true),
            SshFailedStatus when text.Contains("timed out", StringComparison.Ordinal) =>
                Error($"{reason}\nIf that server is down, {OtherServer}", mayPass: true),
            SshFailedStatus => Error(reason, mayPass: !Array.Exists(_refusals, text.Contains)),
            _ => Error(refusal.Length > 0 ? $"{reason}\nThe server has printed: {refusal}" : reason),
        };
    }

    // A server that has worked before may fail in any way while it restarts.
    private RpcClientException Error(string reason, bool mayPass = false) =>
        new($"dial {address.Name}: {reason}", isAway: mayPass || _agentAddress is not null);
}
