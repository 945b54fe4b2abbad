using System;
using System.Diagnostics;
using System.IO;
using System.Linq;
using System.Net.Sockets;
using Serf.Compare.Posix;

namespace Serf.Compare.Agents;

/// <summary>
/// An OpenSSH server with throwaway keys, which answers at every loopback address of the network namespace.
/// </summary>
internal sealed class SshServer : IDisposable
{
    public const string Program = "/usr/sbin/sshd";
    public const int Port = 17022;

    private static readonly TimeSpan _limit = TimeSpan.FromSeconds(20);

    private readonly ChildProcess _process;
    private readonly string _plainSettings;
    private readonly string _keepingSettings;

    /// <param name="variables">More of the sessions' environment, as words of the form <c>NAME=VALUE</c>.</param>
    public SshServer(string variables = "")
    {
        if (Environment.GetEnvironmentVariable("SERF_COMPARE_ISOLATED") != "1")
        {
            throw new InvalidOperationException("The SSH server starts only in a network namespace of its own.");
        }

        Directory.CreateDirectory(Folder);
        Directory.CreateDirectory("/run/sshd");
        foreach (string key in new[] { "host", "user" })
        {
            Command.Run(_limit, "ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", PathOf(key));
        }

        Write("known_hosts", $"* {File.ReadAllText(PathOf("host.pub"))}");

        // With a home of its own the shell reads no start-up file of the user.
        string server = Write("sshd_config", $"""
            ListenAddress 0.0.0.0:{Port}
            HostKey {PathOf("host")}
            AuthorizedKeysFile {PathOf("user.pub")}
            AuthenticationMethods publickey
            PidFile none
            StrictModes no
            UsePAM no
            PermitUserRC no
            MaxStartups 1000
            Subsystem sftp internal-sftp
            SetEnv HOME={Folder} {variables}
            """);

        string login = $"""
            Port {Port}
            IdentityFile {PathOf("user")}
            IdentitiesOnly yes
            IdentityAgent none
            UserKnownHostsFile {PathOf("known_hosts")}
            UpdateHostKeys no
            BatchMode yes
            """;
        DefaultSettings = Write("ssh_config_default", login);

        // The default key exchange takes several times as long, and the default cipher is slower too.
        string client = $"""
            {login}
            KexAlgorithms curve25519-sha256
            Ciphers aes128-gcm@openssh.com
            """;
        _plainSettings = Write("ssh_config_plain", client);
        _keepingSettings = Write("ssh_config", $"""
            {client}
            ControlMaster auto
            ControlPath {PathOf("%h")}
            ControlPersist 900
            """);
        _process = ChildProcess.Start([Program, "-D", "-e", "-f", server], PathOf("log"));
        long start = Stopwatch.GetTimestamp();
        Socket? probe;
        while ((probe = LoopbackSocket.TryConnect([127, 21, 0, 1], Port)) is null)
        {
            if (_process.Look() || Stopwatch.GetElapsedTime(start) > _limit)
            {
                _process.Dispose();
                throw new TimeoutException($"The SSH server does not answer: {File.ReadAllText(PathOf("log")).Trim()}");
            }

            _ = Libc.SleepMicroseconds(2000);
        }

        probe.Dispose();
    }

    public string Folder { get; } = Path.Combine(Node.OutputFolder, "ssh");

    /// <summary>Whether clients leave their connections open until <see cref="Disconnect"/>, and use open ones.</summary>
    public bool KeepsConnections { get; set; } = true;

    /// <summary>The file for <c>ssh -F</c>.</summary>
    public string ClientSettings => KeepsConnections ? _keepingSettings : _plainSettings;

    /// <summary>The same for new connections with the algorithms that ssh chooses by default.</summary>
    public string DefaultSettings { get; }

    public static string[] Targets(int count) =>
        [.. Enumerable.Range(0, count).Select(number => $"127.21.{number / 250}.{(number % 250) + 1}")];

    /// <returns>The path of the file.</returns>
    public string Write(string name, string text)
    {
        File.WriteAllText(PathOf(name), text + "\n");
        return PathOf(name);
    }

    /// <summary>Closes the connections that clients have left open.</summary>
    public void Disconnect()
    {
        foreach (string socket in Directory.GetFiles(Folder, "127.*"))
        {
            Command.Run(_limit, "ssh", "-F", _keepingSettings, "-O", "exit", Path.GetFileName(socket));
        }
    }

    public void Dispose()
    {
        Disconnect();
        _process.Dispose();
        Directory.Delete(Folder, recursive: true);
    }

    private string PathOf(string name) => Path.Combine(Folder, name);
}
