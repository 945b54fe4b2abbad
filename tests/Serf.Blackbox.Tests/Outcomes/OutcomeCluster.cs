using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using Serf.Blackbox.Endurance;
using Serf.Blackbox.Harness;
using Serf.Tests.Agent.Handlers;

namespace Serf.Blackbox.Outcomes;

/// <summary>An operator's machine and five servers, which are replaced over time. One server has no handlers.</summary>
public sealed class OutcomeCluster : IDisposable
{
    /// <summary>Two hosts are spare, for new machines.</summary>
    public const int HostCount = 8;

    private const int Size = 6;

    private readonly string _logs;
    private readonly List<OutcomeMachine> _machines = [];
    private int _serverCount;

    public OutcomeCluster(EnduranceNetwork network, int number, string logs)
    {
        (Network, Number) = (network, number);
        _logs = Directory.CreateDirectory(Path.Combine(logs, $"cluster{number}")).FullName;
        Home = Directory.CreateTempSubdirectory("serf-outcomes-").FullName;
        Ledger = new OutcomeLedger(Home, Path.Combine(_logs, "ledger"));
        File.CreateSymbolicLink(Path.Combine(Home, "serf"), Path.GetFullPath(Binaries.Ours));
        string key = CliResult.Of(Binaries.Ours, "keygen", $"-sign={Home}/key").Output.Trim();
        File.WriteAllText(Path.Combine(Home, "run.json"), $$"""{ "run_signers": ["ops:{{key}}"] }""");
        File.WriteAllText(Path.Combine(Home, "agent.json"), """
            { "reconnect_interval": "1s", "retry_interval": "1s", "broadcast_timeout": "1s", "rejoin_after_leave": true }
            """);
    }

    public EnduranceNetwork Network { get; }

    public int Number { get; }

    public string Home { get; }

    public OutcomeLedger Ledger { get; }

    /// <summary>Payloads that cannot carry a number. Each is used once, so that it still identifies its runs.</summary>
    public Queue<string> RarePayloads { get; } = new(["-v", "", "--help", "--"]);

    /// <summary>The machines of this round, including those that it has retired.</summary>
    public IReadOnlyList<OutcomeMachine> Machines => _machines;

    public OutcomeMachine Operator => _machines[0];

    private IEnumerable<OutcomeMachine> Current => _machines.Where(machine => !machine.IsRetired);

    public void Start()
    {
        foreach (string role in new[] { "ops", "web", "web", "db", "cache", "web" })
        {
            Start(Add(role));
        }
    }

    public void Start(OutcomeMachine machine) =>
        machine.Start(Current.Where(other => other != machine).DefaultIfEmpty(machine));

    /// <summary>The clusters differ in which nodes have an event store, a snapshot, and a handler for all events.</summary>
    public OutcomeMachine Add(string role)
    {
        string name = role == "ops" ? "ops" : $"{role}{++_serverCount}";
        int host = Enumerable.Range(Number * HostCount, HostCount).Except(Current.Select(machine => machine.Host)).First();
        List<string> flags = [$"-config-file={Home}/agent.json"];
        flags.AddRange(role != "ops" || Number % 2 == 0 ? ["-event-store=events"] : []);
        flags.AddRange(Number % 4 < 2 ? ["-snapshot=snapshot"] : []);
        if (role is "web" or "db")
        {
            string[] filters = ["user:deploy", "query:check", "one:job"];
            flags.AddRange(filters.Select(filter => $"-event-handler={filter}={Ledger.Handler} {filter[..3]}"));
            flags.Add($"-config-file={Home}/run.json");
            flags.AddRange(Number % 3 == 0 ? ["-event-handler=user=true"] : []);
        }

        string log = Path.Combine(_logs, $"{name}.log");
        _machines.Add(new OutcomeMachine(name, role, host, Network.Inside(host), Home, log, [.. flags]));
        return _machines[^1];
    }

    /// <summary>Makes the cluster whole and of its usual size, and forgets the faults of the last round.</summary>
    public void Prepare()
    {
        foreach (OutcomeMachine machine in Current.Where(machine => machine.Role == "web").Take(Current.Count() - Size).ToArray())
        {
            machine.Stop(Signal.Interrupt);
            machine.IsRetired = true;
        }

        if (_machines.Any(machine => machine.IsRetired || double.IsInfinity(machine.Absences[^1].To)))
        {
            Settle();
        }

        _machines.FindAll(machine => machine.IsRetired).ForEach(machine => machine.Dispose());
        _machines.RemoveAll(machine => machine.IsRetired);
        _machines.ForEach(machine => machine.DisturbedAt = double.PositiveInfinity);
    }

    /// <summary>Waits until all handlers are idle and all member lists are right. The faults must have ended.</summary>
    public void Settle()
    {
        Ledger.RemovePlans();
        string? obstacle = null;
        Eventually.True(
            "the cluster is whole and idle",
            TimeSpan.FromMinutes(2),
            () => (obstacle = Current.Select(Repair).FirstOrDefault(text => text is not null)) is null && IsIdle(),
            () => obstacle ?? "A handler still runs.",
            TimeSpan.FromMilliseconds(400));
        foreach (OutcomeMachine machine in Current)
        {
            machine.Absences.ForEach(period => period.End());
        }
    }

    public bool IsIdle() => !Ledger.Runs().Any(run => run.IsOpen);

    public void Dispose()
    {
        _machines.ForEach(machine => machine.Dispose());
        HandlerFolder.Delete(Home);
    }

    /// <summary>Does what an operator would: restores a changed tag, and forces out members that are gone for good.</summary>
    /// <returns>What is not yet right on this machine, if anything.</returns>
    private string? Repair(OutcomeMachine machine)
    {
        Dictionary<string, (string Status, string? Role)> members = machine.Members();
        if (members.Count == 0)
        {
            return $"{machine.Name} does not answer.";
        }

        foreach (OutcomeMachine other in Current.Where(other => members.GetValueOrDefault(other.Name).Role == "drained"))
        {
            other.Serf("tags", "-set", $"role={other.Role}");
        }

        string[] gone = [.. members.Keys.Except(Current.Select(other => other.Name)).Where(name => members[name].Status != "left")];
        foreach (string name in gone.Where(name => members[name].Status == "failed"))
        {
            if (_machines.Find(other => other.Name == name) is { } removed)
            {
                removed.Absences.Add(new Period());
                removed.ForcedOutAt = Math.Min(removed.ForcedOutAt, EnduranceClock.Now);
            }

            machine.Serf("force-leave", name);
        }

        string? wrong = gone.FirstOrDefault()
            ?? Current.FirstOrDefault(other => members.GetValueOrDefault(other.Name) != ("alive", other.Role))?.Name;
        return wrong is not null ? $"{machine.Name} lists {wrong} as {members.GetValueOrDefault(wrong)}."
            : machine.HasBacklog() ? $"{machine.Name} has a backlog."
            : null;
    }
}
