using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Outcomes;

/// <param name="Payload">The handler's input, in hexadecimal.</param>
/// <param name="End">Infinite while the handler runs.</param>
public sealed record HandlerRun(string Node, string Payload, int Process, double Start, double End, int ExitCode)
{
    public bool IsOpen => double.IsInfinity(End);

    public bool SucceededBy(double time) => End <= time && ExitCode == 0;

    public bool FailedBy(double time) => End <= time && ExitCode != 0;
}

/// <summary>The handler of one cluster, the plans that control it, and the file in which it records its runs.</summary>
public sealed class OutcomeLedger
{
    private const int Killed = 137;

    private readonly string _path;
    private readonly string _plans;

    // A handler that is killed cannot record its end.
    private readonly Dictionary<(int Process, double Start), double> _kills = [];

    public OutcomeLedger(string directory, string path)
    {
        _path = path;
        _plans = Directory.CreateDirectory(Path.Combine(directory, "plans")).FullName;
        Handler = $"sh {directory}/handler";
        File.WriteAllText(path, "");
        File.WriteAllText(Path.Combine(directory, "handler"), $$"""
            record() {
                read -r now _ </proc/uptime
                echo "$now $SERF_SELF_NAME $$ $1 x$payload" >>'{{path}}'
            }
            payload=
            for byte in $(od -An -v -tx1); do payload=$payload$byte; done
            [ "$1" != run ] || trap 'record 143; exit 143' TERM
            record start
            plan=$(cat "{{_plans}}/$SERF_SELF_NAME.$payload" 2>/dev/null) || plan='0 0 keep'
            set -- $plan
            [ "$3" = keep ] || serf tags -set role=drained >/dev/null 2>&1
            [ "$1" = 0 ] || sleep "$1" >/dev/null 2>&1
            record "$2"
            exit "$2"

            """);
    }

    public string Handler { get; }

    /// <summary>Without a plan, the handler succeeds at once.</summary>
    public void Plan(string node, string payload, double seconds, bool fails, bool changesTags) => File.WriteAllText(
        Path.Combine(_plans, $"{node}.{payload}"),
        string.Create(CultureInfo.InvariantCulture, $"{seconds:0.##} {(fails ? 3 : 0)} {(changesTags ? "drain" : "keep")}"));

    public void RemovePlans() => Array.ForEach(Directory.GetFiles(_plans), File.Delete);

    /// <summary>All runs, in the order in which they started.</summary>
    public List<HandlerRun> Runs()
    {
        List<HandlerRun> runs = [];
        foreach (string[] words in File.ReadAllText(_path).Split('\n')[..^1].Select(line => line.Split(' ')))
        {
            double at = EnduranceClock.Of(words[0]);
            int process = int.Parse(words[2], CultureInfo.InvariantCulture);
            if (words[3] == "start")
            {
                runs.Add(new HandlerRun(words[1], words[4][1..], process, at, double.PositiveInfinity, 0));
            }
            else if (runs.FindLastIndex(run => run.Process == process) is >= 0 and int index)
            {
                runs[index] = runs[index] with { End = at, ExitCode = int.Parse(words[3], CultureInfo.InvariantCulture) };
            }
        }

        return [.. runs.Select(run => run.IsOpen && _kills.TryGetValue((run.Process, run.Start), out double at)
            ? run with { End = at, ExitCode = Killed }
            : run)];
    }

    /// <summary>Kills the running handlers of a node, as a crash of its machine would.</summary>
    public void Kill(string node)
    {
        foreach (HandlerRun run in Runs().Where(run => run.IsOpen && run.Node == node))
        {
            SerfProcess.TrySend(run.Process, Signal.Kill);
            _kills[(run.Process, run.Start)] = EnduranceClock.Now;
        }
    }
}
