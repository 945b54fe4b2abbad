using System;
using System.IO;
using System.Text;
using System.Text.RegularExpressions;
using System.Threading.Tasks;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Outcomes;

public enum CallKind
{
    First,
    Resume,
    Retry,
}

/// <summary>One command of an operator, run through sh. Its texts have one character for each byte.</summary>
public sealed partial class OutcomeCall
{
    private readonly string _path;
    private readonly Task _ended;
    private readonly int _process;

    /// <param name="path">The path of its files, without an extension.</param>
    public OutcomeCall(OutcomeRequest request, CallKind kind, OutcomeMachine caller, string script, string path)
    {
        (Request, Kind, Caller, Script, _path) = (request, kind, caller, script, path);
        File.WriteAllText($"{path}.sh", $"ulimit -c 0; exec >{path}.out 2>{path}.err\n{script}\n", Encoding.Latin1);
        SerfProcess process = new("sh", [$"{path}.sh"], caller.Variables);
        _process = process.Id;

        // The end is needed on time, also while the thread of the cluster is busy with a fault.
        _ended = Task.Factory.StartNew(
            () =>
            {
                using (process)
                {
                    ExitCode = process.WaitForExit(TimeSpan.FromMinutes(4));
                    End = EnduranceClock.Now;
                }
            },
            TaskCreationOptions.LongRunning);
    }

    public OutcomeRequest Request { get; }

    public CallKind Kind { get; }

    public OutcomeMachine Caller { get; }

    public string Script { get; }

    public double Start { get; } = EnduranceClock.Now;

    public double End { get; private set; } = double.PositiveInfinity;

    /// <summary>-1 until the command has ended.</summary>
    public int ExitCode { get; private set; } = -1;

    public Signal? Signal { get; private set; }

    /// <summary>Whether nothing gives the command a reason to fail.</summary>
    public bool MustSucceed { get; set; }

    public bool HasEnded => _ended.IsCompleted;

    public string Output => Read("out");

    public string Error => Read("err");

    public string? EventId => EventLine().Match(Output) is { Success: true } match ? match.Groups[1].Value : null;

    /// <summary>With exec, so that sh takes neither the lines after it for commands, nor their exit code.</summary>
    public string? ResumeCommand => ResumeLines().Match(Error) is { Success: true } match ? $"exec {match.Groups[1].Value}" : null;

    public string Label => Kind switch
    {
        CallKind.First => Request.Label,
        CallKind.Resume => $"{Request.Label.Split(' ')[0]} -batch, resumed",
        _ => Request.Kind == RequestKind.Job ? "job -retry" : "event -retry",
    };

    public void Send(Signal signal)
    {
        if (!HasEnded && SerfProcess.TrySend(_process, signal))
        {
            Signal = signal;
        }
    }

    /// <summary>Fails if the command hangs.</summary>
    public void Wait() => _ended.GetAwaiter().GetResult();

    [GeneratedRegex(@"^Event (\d+-[0-9a-f]+)$", RegexOptions.Multiline)]
    private static partial Regex EventLine();

    // A payload can contain newlines, so the command is all the rest.
    [GeneratedRegex(@"^To resume.*\n((?s:.+))", RegexOptions.Multiline)]
    private static partial Regex ResumeLines();

    private string Read(string extension) =>
        File.Exists($"{_path}.{extension}") ? Encoding.Latin1.GetString(File.ReadAllBytes($"{_path}.{extension}")) : "";
}
