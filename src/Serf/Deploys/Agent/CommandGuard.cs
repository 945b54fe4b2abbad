using System.Collections.Generic;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Serf.Primitives.Text;

namespace Serf.Deploys.Agent;

/// <summary>
/// A shell that ends the running commands if the agent is killed, because nobody could stop them or enforce their
/// timeouts then. It reads the IDs of their sessions from a pipe, and acts when that closes. Handler thread only.
/// </summary>
internal sealed unsafe class CommandGuard
{
    // The first line is for readers of the process list. In the stat file, the group and the session are the third and
    // fourth field after the name. A name can forge them, so a match only ever signals its own process, or the
    // session that this leads. The sessions under su are those of RunProcesses.
    private const string Script = """
        # serf: ends the commands of serf run if the agent is killed
        while read -r line; do sessions=$line; done
        [ -n "$sessions" ] || exit
        listed() { case " $sessions " in *" $1 "*) ;; *) false; esac; }
        known=
        until [ "$known" = "$sessions" ]; do
          known=$sessions
          for path in /proc/[0-9]*; do
            read -r line <$path/stat && set -- ${line##*) } && [ "/proc/$4" = $path ] && ! listed "$4" &&
              read -r line <"/proc/$2/stat" && set -- ${line##*) } && listed "$4" &&
              case $line in *" (su) "* | *" (runuser) "*) sessions="$sessions ${path#/proc/}"; esac
          done
        done
        send() {
          for leader in $sessions; do kill -$1 -$leader; done
          for path in /proc/[0-9]*; do
            read -r line <$path/stat && set -- $1 ${line##*) } && [ "$4" != "$5" ] &&
              listed "$5" && kill -$1 ${path#/proc/}
          done
        }
        send TERM; sleep 2; send KILL
        """;

    private int _process;
    private int _pipe = -1;

    /// <summary>Starts the shell, unless it runs. If that fails, only the next agent ends the commands.</summary>
    /// <param name="sessions">The leaders of all running commands.</param>
    public void Watch(List<int> sessions)
    {
        byte[] line = ByteText.ToBytes(string.Join(' ', sessions) + "\n");
        if (_pipe < 0 || Libc.WriteAll(_pipe, line, out _) != 0)
        {
            Stop();
            Start(line);
        }
    }

    /// <summary>Ends the shell, and no command.</summary>
    public void Stop()
    {
        if (_process != 0)
        {
            int status;
            _ = Libc.SendSignal(_process, Libc.SignalKill);
            _ = Libc.WaitProcess(_process, &status, 0);
            _process = 0;
        }

        Descriptors.Close(ref _pipe);
    }

    // The shell has a session of its own, so a signal to the agent's process group spares it. It can print nothing.
    private void Start(byte[] line)
    {
        if (Descriptors.CreatePipe(out int input, out _pipe) != 0)
        {
            return;
        }

        Descriptors.SetNonBlocking(_pipe);
        _ = Libc.WriteAll(_pipe, line, out _);
        CommandStart start = new()
        {
            Environment = PathEnvironment.Block,
            Input = input,
            Output = input,
            Directory = "/",
        };
        _ = start.Start(ByteText.ToBytes(Script + "\0"), out _process, out _);
        Descriptors.Close(ref input);
    }
}
