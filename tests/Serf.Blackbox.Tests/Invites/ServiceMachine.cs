using System;
using System.IO;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Invites;

/// <summary>
/// A directory that scripts see as /etc, /run, /usr/local and /var/lib, with a script in place of systemctl. The sandbox
/// and the boot are left to tests/system/debian/service.sh.
/// </summary>
public sealed class ServiceMachine : IDisposable
{
    // Records its arguments, and starts what the installed unit names.
    private const string Systemctl = """
        echo "$*" >>$ROOT/calls
        stop() { [ ! -e /run/pid ] || { kill -TERM $(cat /run/pid); flock /run/running true; rm /run/pid; }; }
        start=$(sed -n 's/^ExecStart=//p' /usr/local/lib/systemd/system/serf.service 2>/dev/null)
        case $* in
        *=ActiveState*) [ ! -e /run/pid ] || echo ActiveState=active ;;
        *=ExecStart*) echo "ExecStart={ path=${start%% *} ; }" ;;
        'stop serf') stop ;;
        'restart serf')
            stop
            mkdir -p /run/serf
            exec 9>/run/running
            flock 9
            sh -c "exec $start" >$ROOT/log 2>&1 &
            echo $! >/run/pid
            /usr/local/bin/serf wait -rpc-addr=unix:///run/serf/serf.sock 9>&- ;;
        esac
        """;

    private readonly string _root;

    public ServiceMachine(string root)
    {
        _root = root;
        foreach (string path in (string[])["etc", "run/systemd/system", "usr/local", "var/lib", "bin", "newer", "units"])
        {
            Directory.CreateDirectory(PathOf(path));
        }

        WriteTool("systemctl", Systemctl);
        WriteTool("id", "[ -e /etc/user ]");
        WriteTool("useradd", "touch /etc/user");
        File.Copy(Binaries.Ours, PathOf("serf"));
        File.Copy(Binaries.Ours, PathOf("newer/serf"));
        File.AppendAllText(PathOf("newer/serf"), "newer");
    }

    public string PathOf(string path) => Path.Join(_root, path);

    public void WriteTool(string name, string script)
    {
        File.WriteAllText(PathOf("bin/" + name), $"#!/bin/sh\n{script}\n");
        File.SetUnixFileMode(PathOf("bin/" + name), (UnixFileMode)0b111_101_101);
    }

    /// <summary>Runs commands with a strict umask. <c>./serf</c> and <c>newer/serf</c> are two builds.</summary>
    public CliResult Try(string commands) => CliResult.Of("unshare", null, ["-m", "sh", "-ec", $"""
        cd '{_root}'
        [ ! -d /usr/lib/systemd ] || mount --bind units /usr/lib/systemd
        for folder in etc run usr/local var/lib; do mount -n --bind $folder /$folder; done
        export ROOT=$PWD HOME=$PWD PATH=$PWD/bin:/usr/local/bin:$PATH SERF_RPC_ADDR=unix:///run/serf/serf.sock
        umask 077
        {commands}
        """], Machine.Patience);

    public string Run(string commands) => Machine.Succeed(Try(commands));

    public void Dispose() => Try("bin/systemctl stop serf");

    public bool Has(string path) => Path.Exists(PathOf(path));
}
