using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Outcomes;

/// <summary>A stretch of time. Its end is infinite while it lasts.</summary>
public sealed class Period
{
    public double From { get; init; } = EnduranceClock.Now;

    public double To { get; private set; } = double.PositiveInfinity;

    public void End() => To = Math.Min(To, EnduranceClock.Now);

    public bool Overlaps(double from, double to) => From <= to && To >= from;

    public bool Covers(double from, double to) => From <= from && To >= to;
}

/// <summary>A machine with its agent, and what has really happened to it.</summary>
public sealed class OutcomeMachine : IDisposable
{
    private readonly string _directory;
    private readonly string[] _inside;
    private readonly string[] _flags;
    private SerfProcess? _agent;

    /// <param name="host">Its number in the network.</param>
    /// <param name="directory">The directory of the cluster. It contains a link named serf to the program.</param>
    /// <param name="flags">Paths in them are relative to the disk of the machine.</param>
    public OutcomeMachine(string name, string role, int host, string[] inside, string directory, string log, string[] flags)
    {
        (Name, Role, Host, Log) = (name, role, host, log);
        (_inside, _directory, _flags) = (inside, directory, flags);
        Variables = new Dictionary<string, string>
        {
            ["SERF_RPC_ADDR"] = $"unix://{directory}/{name}.rpc",
            [StateHome.Variable] = Disk,
            ["PATH"] = $"{directory}:{Environment.GetEnvironmentVariable("PATH")}",
        };
        Wipe();
    }

    public string Name { get; }

    public string Role { get; }

    public int Host { get; }

    public string Log { get; }

    /// <summary>The environment of its agent and of the commands that run on it.</summary>
    public IReadOnlyDictionary<string, string> Variables { get; }

    public bool HasHandlers => Role is "web" or "db";

    /// <summary>When it may not have been a member: until it had joined, and from the start of a leave.</summary>
    public List<Period> Absences { get; } = [new() { From = double.NegativeInfinity }];

    /// <summary>When its agent certainly could not answer.</summary>
    public List<Period> Silences { get; } = [];

    /// <summary>From when, in this round, a member may have had a reason to regard it as down.</summary>
    public double DisturbedAt { get; set; } = double.PositiveInfinity;

    public double WipedAt { get; private set; }

    /// <summary>When an operator removed the machine with <c>force-leave</c>.</summary>
    public double ForcedOutAt { get; set; } = double.PositiveInfinity;

    /// <summary>Whether it is gone for good.</summary>
    public bool IsRetired { get; set; }

    public bool IsRunning => _agent is { HasExited: false };

    public bool CanAnswer => IsRunning && Silences.All(period => double.IsFinite(period.To));

    private string Disk => Path.Combine(_directory, Name);

    public void Disturb() => DisturbedAt = Math.Min(DisturbedAt, EnduranceClock.Now);

    /// <summary>Gives the machine an empty disk, as a new installation would.</summary>
    public void Wipe()
    {
        if (Directory.Exists(Disk))
        {
            Directory.Delete(Disk, recursive: true);
        }

        Directory.CreateDirectory(Disk);
        File.WriteAllText(Path.Combine(Disk, "tags"), $$"""{"role": "{{Role}}"}""");
        WipedAt = EnduranceClock.Now;
    }

    /// <summary>Returns when the agent answers, which can be before it has joined.</summary>
    public void Start(IEnumerable<OutcomeMachine> seeds)
    {
        Silences.ForEach(period => period.End());
        _agent?.Dispose();
        string[] words =
        [
            "-c", "exec \"$@\" >>\"$0\" 2>&1", Log, .. _inside, Binaries.Ours, "agent", $"-node={Name}",
            $"-bind={EnduranceNetwork.Address(Host)}", $"-rpc-addr={Variables["SERF_RPC_ADDR"]}", "-tags-file=tags",
            .. _flags, .. seeds.Select(seed => $"-retry-join={EnduranceNetwork.Address(seed.Host)}"),
        ];
        _agent = new SerfProcess("sh", words, Variables, Disk);
        Eventually.True(
            $"{Name} answers", TimeSpan.FromMinutes(1), () => Members().Count > 0, pause: TimeSpan.FromMilliseconds(100));
    }

    /// <param name="signal">With an interrupt the agent leaves. With the others it stays a member.</param>
    public void Stop(Signal signal)
    {
        Disturb();
        if (signal == Signal.Interrupt)
        {
            Absences.Add(new Period());
        }

        _agent!.Send(signal);
        _agent.WaitForExit(TimeSpan.FromMinutes(1));
        Silences.Add(new Period());
    }

    public void Freeze()
    {
        Disturb();
        _agent!.Send(Signal.Stop);
        Silences.Add(new Period());
    }

    public void Thaw()
    {
        Silences.ForEach(period => period.End());
        _agent!.Send(Signal.Continue);
    }

    public CliResult Serf(params string[] words) => CliResult.Of(Binaries.Ours, Variables, words, TimeSpan.FromMinutes(1));

    /// <returns>The status and the role of each member; nothing if the agent does not answer.</returns>
    public Dictionary<string, (string Status, string? Role)> Members()
    {
        CliResult result = Serf("members", "-format=json");
        if (result.ExitCode != 0)
        {
            return [];
        }

        using JsonDocument document = JsonDocument.Parse(result.Output);
        return document.RootElement.GetProperty("members").EnumerateArray().ToDictionary(
            member => member.GetProperty("name").GetString()!,
            member => (
                member.GetProperty("status").GetString()!,
                member.GetProperty("tags").TryGetProperty("role", out JsonElement role) ? role.GetString() : null));
    }

    /// <summary>Whether an event waits for one of its handlers: the third column of `serf handlers`.</summary>
    public bool HasBacklog() => HasHandlers && Serf("handlers").Output
        .Split('\n', StringSplitOptions.RemoveEmptyEntries)
        .Skip(1)
        .Any(line => line.Split("  ", StringSplitOptions.RemoveEmptyEntries)[2].Trim() != "0");

    public void Dispose() => _agent?.Dispose();
}
