using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster;

namespace Serf.Simulation.Once;

/// <summary>
/// Calls of <c>serf once</c> in a cluster where everything goes wrong. No key may start twice. After each
/// period of faults a minority is cut off or killed, and the majority must start exactly one command.
/// </summary>
/// <remarks>
/// In half of the worlds the calls name the number of voters, and any nodes join and leave. In the others they do
/// not, and one node joins or leaves in each period.
/// </remarks>
public sealed class OnceWorld
{
    private const int PeriodCount = 3;
    private const double PeriodSeconds = 40;
    private const int KeyCount = 12;

    private readonly OnceNetwork _network;
    private readonly SimChance _chance;
    private readonly Dictionary<string, string> _starts = [];
    private readonly List<OnceMachine> _members = [];
    private readonly int _of;

    /// <param name="disksLie">Breaks the rule that a vote is on disk before it is given.</param>
    public OnceWorld(ulong seed, bool disksLie = false)
    {
        _network = new OnceNetwork(seed);
        _chance = _network.Chance;
        int voterCount = 3 + _chance.Below(5);
        _of = _chance.Happens(0.5) ? voterCount : 0;
        bool reapsSoon = _of > 0 && _chance.Happens(0.5);
        double diskSecondsMax = _chance.Happens(0.5) ? 0.005 : 0.2;
        for (int index = voterCount + _chance.Below(3); index > 0; index--)
        {
            OnceMachine machine = _network.Add(
                _members.Count < voterCount ? OnceMachineKind.Voter : (OnceMachineKind)(1 + _chance.Below(2)));
            machine.ClockOffsetSeconds = _chance.Between(-30, 30);
            (machine.DiskSecondsMax, machine.DiskLies) = (diskSecondsMax, disksLie);
            machine.ReapTime = reapsSoon ? TimeSpan.FromSeconds(5) : machine.ReapTime;
            _members.Add(machine);
        }
    }

    /// <summary>The calls that have ended, by outcome.</summary>
    public int[] Counts { get; } = new int[3];

    private List<OnceMachine> Voters => _members.FindAll(machine => machine.Kind == OnceMachineKind.Voter);

    /// <returns>The exit code.</returns>
    public static int RunMany(ulong first, ulong last)
    {
        long[] counts = new long[3];
        int failureCount = 0;
        for (ulong seed = first; seed <= last; seed++)
        {
            OnceWorld world = new(seed);
            if (world.Run() is { } failure)
            {
                failureCount++;
                Console.WriteLine($"{failure}; repeat with: serf-sim -once {seed}..{seed}");
            }

            counts = [.. counts.Zip(world.Counts, (sum, count) => sum + count)];
        }

        Console.WriteLine(
            $"{counts[(int)OnceOutcome.Won]} calls have started, {counts[(int)OnceOutcome.Taken]} have found their "
            + $"key taken, {counts[(int)OnceOutcome.NoMajority]} have had no majority; {failureCount} seeds failed");
        return failureCount == 0 ? 0 : 1;
    }

    /// <returns>Null, or the broken promise.</returns>
    public string? Run()
    {
        try
        {
            Calm();
            for (int period = 0; period < PeriodCount; period++)
            {
                Disturb(period);
                Calm();
                Examine($"exam{period}");
                Calm();
            }

            return null;
        }
        catch (SimFailureException failure)
        {
            return $"at {(_network.Now - SimWorld.Origin).TotalSeconds:F3} s: {failure.Message}";
        }
    }

    private OnceMachine Draw(List<OnceMachine> machines) => machines[_chance.Below(machines.Count)];

    private List<OnceResult> Call(OnceMachine machine, string key) => machine.Call(key, _of, result =>
    {
        Counts[(int)result.Outcome]++;
        if (result.Outcome == OnceOutcome.Won && !_starts.TryAdd(key, machine.Name))
        {
            throw new SimFailureException($"{key} has started twice: on {_starts[key]} and on {machine.Name}");
        }
    });

    private void Calm()
    {
        (_network.Loss, _network.Echo) = (0, 0);
        _network.Machines.ForEach(machine => (machine.Side, machine.DiskFault) = (0, null));
        for (int round = 0; round < 2; round++)
        {
            _members.ForEach(machine => machine.Start());
            _members.ForEach(machine => machine.Join(_members));
            _network.Run(20);
        }
    }

    private void Disturb(int period)
    {
        (_network.Loss, _network.Echo) = (_chance.Swarm(0.05, 0.4), _chance.Swarm(0.02, 0.2));
        for (int index = 0; index < KeyCount; index++)
        {
            // Most calls of a key come together, and faults come in the middle of them.
            string key = $"key{(_of > 0 ? _chance.Below(period + 1) : period)}.{index}";
            double time = _chance.Between(0, PeriodSeconds - 10);
            double spread = _chance.Happens(0.5) ? 0.005 : 2;
            for (int count = 1 + _chance.Below(8); count > 0; count--)
            {
                double delay = _chance.Between(0, _chance.Happens(0.7) ? spread : 10);
                _network.After(time + delay, () => Call(Draw(_network.Machines), key));
            }

            _network.After(time + _chance.Between(0, _chance.Happens(0.5) ? 0.02 : 1), Fault);
            _network.After(_chance.Between(0, PeriodSeconds - 10), Fault);
        }

        if (_of == 0)
        {
            _network.After(_chance.Between(0, PeriodSeconds - 10), ChangeMembers);
        }

        _network.Run(PeriodSeconds + 15);
    }

    private void ChangeMembers()
    {
        if (Voters.Count > 3 && _chance.Happens(0.5))
        {
            OnceMachine leaver = Draw(Voters);
            _members.Remove(leaver);
            leaver.Leave();

            // An operator removes a member whose leave the others have missed.
            _network.After(PeriodSeconds + 15, leaver.Kill);
            _network.After(PeriodSeconds + 20, () => _members.ForEach(machine => machine.Process?.Enter(node =>
                node.BeginForceLeave(Encoding.UTF8.GetBytes(leaver.Name), prune: false, (_, _, _) => { }, _network.Now))));
            return;
        }

        OnceMachine seed = Draw(Voters);
        OnceMachine joiner = _network.Add();
        joiner.Side = seed.Side;
        _members.Add(joiner);
        joiner.Start();
        _network.After(_chance.Between(0, 3), () => joiner.Join([seed]));
    }

    private void Fault()
    {
        OnceMachine machine = Draw(_members);
        switch (_chance.Below(8))
        {
            case 0 or 1:
                _network.Machines.ForEach(one => one.Side = _chance.Below(2));
                break;
            case 2:
                _network.Machines.ForEach(one => one.Side = 0);
                break;
            case 3:
                machine.Process?.Freeze(_chance.Between(0, 20));
                break;
            case 4:
                machine.DiskFault = machine.DiskFault is null ? "no space left on device" : null;
                break;
            case 5 when _of > 0:
                machine.Leave();
                _network.After(_chance.Between(2, 15), () => Restart(machine));
                break;
            case 6:
                _members.ForEach(one => one.Kill());
                _members.ForEach(Restart);
                break;
            default:
                machine.Kill();
                _network.After(_chance.Between(0, _chance.Happens(0.5) ? 0.1 : 15), () => Restart(machine));
                break;
        }
    }

    private void Restart(OnceMachine machine)
    {
        if (_members.Contains(machine))
        {
            machine.Start();
            _network.After(_chance.Between(0, _chance.Happens(0.7) ? 0.05 : 5), () => machine.Join(_members));
        }
    }

    private void Examine(string key)
    {
        _network.Run(15);
        _network.Loss = _chance.Swarm(0.05, 0.2);
        OnceMachine[] voters = _chance.Shuffled([.. Voters]);
        OnceMachine[] minority = voters[..((voters.Length - 1) / 2)];
        bool isCut = _chance.Happens(0.5);
        Array.ForEach(minority, machine => (isCut ? () => machine.Side = 1 : (Action)machine.Kill)());
        _network.Run(_chance.Happens(0.5) ? 0 : 20);

        // Some nodes call twice.
        List<(OnceMachine Machine, List<OnceResult> Results)> calls =
            [.. voters.Concat(voters[^_chance.Below(3)..]).Select(machine => (machine, Call(machine, key)))];
        _network.Run(16);
        foreach ((OnceMachine machine, List<OnceResult> results) in calls)
        {
            bool isDecided = results is [{ Outcome: OnceOutcome.Won or OnceOutcome.Taken }];
            if (isDecided == minority.Contains(machine))
            {
                throw new SimFailureException(
                    $"{key} has ended on {machine.Name}, of the {(isDecided ? "minority" : "majority")}, with "
                    + $"[{string.Join(", ", results)}]");
            }
        }

        if (!_starts.ContainsKey(key))
        {
            throw new SimFailureException($"{key} has not started, although a majority lives");
        }
    }
}
