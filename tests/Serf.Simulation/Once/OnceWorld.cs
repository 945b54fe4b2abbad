using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Once;
using Serf.Primitives;
using Serf.Simulation.Agents;
using Serf.Simulation.Reports;

namespace Serf.Simulation.Once;

/// <summary>
/// Calls of <c>serf once</c> in a cluster where everything goes wrong. No key may start twice. After each
/// period of faults a minority is cut off or killed, and the majority must start exactly one command.
/// </summary>
/// <remarks>
/// Machines join, leave, lose their disks and are replaced. Most worlds have lasting servers, some with ephemeral nodes
/// beside them, and end with an <see cref="OnceMaintenance"/>.
/// </remarks>
internal sealed class OnceWorld
{
    private const int PeriodCount = 3;
    private const double PeriodSeconds = 40;
    private const int KeyCount = 12;

    private readonly SimCluster _cluster;
    private readonly SimWorld _world;
    private readonly SimRandom _random;
    private readonly OnceChecker _checker;
    private readonly BlockedChanges _blocked;
    private readonly List<Machine> _members = [];
    private readonly int _of;
    private readonly bool _reapsSoon;

    // Of the servers. Null if each has its own.
    private readonly NodeLifetime? _lifetime;

    // Lasting machines that are gone for good, perhaps without a word to the others.
    private readonly List<Machine> _unremoved = [];

    /// <param name="disksLie">Breaks the rule that a vote is on disk before it is given.</param>
    public OnceWorld(ulong seed, bool disksLie = false, bool logs = false)
    {
        _cluster = OnceMachines.NewCluster(seed, drawsFaults: true, logs);
        _cluster.DefaultStores = new(seed);
        _world = _cluster.World;
        _random = _world.Random;
        _checker = new OnceChecker(_world, () => _cluster.Machines
            .Where(static machine => machine is { Store: not null, Agent: not null, Votes.IsFull: false })
            .Select(static machine => machine.Agent!.Host));
        _blocked = new BlockedChanges(_cluster);
        int voterCount = 3 + _random.Below(5);

        // Default stores do not vote beside configured ones, so an operator would not count them.
        _of = _random.Happens(0.25) && _cluster.DefaultStores.Share is 0 or 1 ? voterCount : 0;
        _reapsSoon = _random.Happens(0.3);
        _lifetime = _random.Below(10) switch
        {
            0 => NodeLifetime.Ephemeral,
            1 => null,
            2 or 3 => NodeLifetime.Unspecified,
            _ => NodeLifetime.Lasting,
        };
        double diskSecondsMax = _random.Happens(0.5) ? 0.005 : 0.2;
        for (int index = voterCount + _random.Below(3); index > 0; index--)
        {
            Machine machine = _cluster.Add(_members.Count < voterCount ? OnceMachineKind.Voter : OnceMachineKind.WithoutStore);
            machine.Skew = (long)_random.Between(-30_000, 30_000);
            (machine.Votes.WriteSecondsMax, machine.Votes.Lies) = (diskSecondsMax, disksLie);
            machine.RefusesWhenDown = _random.Happens(0.5);
            machine.ReapTime = _reapsSoon ? TimeSpan.FromSeconds(5) : machine.ReapTime;
            machine.Lifetime = DrawLifetime();
            _members.Add(machine);
        }

        for (int count = _random.Happens(0.5) ? 0 : 1 + _random.Below(3); count > 0; count--)
        {
            _members.Add(_cluster.Add());
            _members[^1].Lifetime = NodeLifetime.Ephemeral;
        }
    }

    /// <summary>The calls that have ended, by outcome.</summary>
    public int[] Counts { get; } = new int[4];

    public ExcuseTally Excuses => _world.Report.Excuses;

    private List<Machine> Voters => _members.FindAll(machine => machine.Store is not null);

    /// <summary>Those of <see cref="Voters"/> from which the set is made.</summary>
    private List<Machine> Eligible => Preferring(
        Preferring(Voters, static machine => !machine.HasDefaultStore),
        static machine => machine.Lifetime != NodeLifetime.Ephemeral);

    private double Seconds => (_world.Now - SimWorld.Origin).TotalSeconds;

    /// <returns>The exit code.</returns>
    public static int RunMany(ulong first, ulong last)
    {
        long[] counts = new long[4];
        ExcuseTally excuses = new();
        int failureCount = 0;
        for (ulong seed = first; seed <= last; seed++)
        {
            OnceWorld world = new(seed, logs: first == last);
            if (world.Run() is { } failure)
            {
                failureCount++;
                Console.WriteLine($"{failure}; repeat with: serf-sim -once {seed}..{seed}");
            }

            counts = [.. counts.Zip(world.Counts, (sum, count) => sum + count)];
            excuses.Add(world.Excuses);
        }

        List<string> overused = excuses.Overused();
        Console.Write(excuses);
        overused.ForEach(Console.WriteLine);
        Console.WriteLine(
            $"{counts[(int)OnceOutcome.Won]} calls have started, {counts[(int)OnceOutcome.Taken]} have found their "
            + $"key taken, {counts[(int)OnceOutcome.NoMajority]} have had no majority; {failureCount} seeds failed");
        return failureCount + overused.Count == 0 ? 0 : 1;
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

            // A server that is absent for longer than the reap time is not expected back.
            if (_lifetime == NodeLifetime.Lasting && !_reapsSoon && Eligible[0].Lifetime == NodeLifetime.Lasting)
            {
                new OnceMaintenance(_cluster, _members, Call).Run("maintenance");
            }

            return null;
        }
        catch (SimFailureException failure)
        {
            return $"at {Seconds:F3} s: {failure.Message}";
        }
    }

    private static List<Machine> Preferring(List<Machine> machines, Predicate<Machine> isPreferred) =>
        machines.FindAll(isPreferred) is [_, ..] preferred ? preferred : machines;

    private Machine Draw(List<Machine> machines) => machines[_random.Below(machines.Count)];

    private NodeLifetime DrawLifetime() =>
        _lifetime ?? (_random.Happens(0.5) ? NodeLifetime.Lasting : NodeLifetime.Unspecified);

    private List<OnceResult> Call(Machine machine, string key) => machine.Call(key, _of, result =>
    {
        Counts[(int)result.Outcome]++;
        if (result.Outcome == OnceOutcome.Won
            && _checker.Begin(key, machine.Agent!.Host, result.Ticket) is { } complaint)
        {
            throw new SimFailureException(complaint);
        }
    });

    private void Calm()
    {
        _world.Chaos.Skip();
        _world.Network.CalmLoss = 0;
        _world.Network.Heal();
        _cluster.Machines.ForEach(machine => machine.Votes.IsFull = false);
        for (int round = 0; round < 2; round++)
        {
            _members.ForEach(machine => machine.Start());
            _members.ForEach(machine => machine.Join(_members));
            _cluster.Run(20);
            _unremoved.ForEach(machine => Draw(Voters).Remove(machine, prune: _random.Happens(0.5)));
            _unremoved.Clear();
        }
    }

    private void Disturb(int period)
    {
        _world.Chaos.Resume();
        for (int index = 0; index < KeyCount; index++)
        {
            // Most calls of a key come together, and faults come in the middle of them.
            string key = $"key{_random.Below(period + 1)}.{index}";
            double time = _random.Between(0, PeriodSeconds - 10);
            double spread = _random.Happens(0.5) ? 0.005 : 2;
            for (int count = 1 + _random.Below(8); count > 0; count--)
            {
                double delay = _random.Between(0, _random.Happens(0.7) ? spread : 10);
                _cluster.After(time + delay, () => Call(Draw(_cluster.Machines), key));
            }

            _cluster.After(time + _random.Between(0, _random.Happens(0.5) ? 0.02 : 1), Fault);
            _cluster.After(_random.Between(0, PeriodSeconds - 10), Fault);
        }

        for (int count = _random.Below(4); count > 0; count--)
        {
            _cluster.After(_random.Between(0, PeriodSeconds - 10), ChangeMembers);
        }

        _cluster.Run(PeriodSeconds + 15);
        if (_random.Happens(0.3))
        {
            ReplaceAll(period);
        }
    }

    // Without faults, and at any pace: a node leaves as soon as its successor has joined.
    private void ReplaceAll(int period)
    {
        Calm();
        EnsureMajority();
        _blocked.Mend(Voters);
        double pause = _random.Between(0.1, 3);
        foreach (Machine old in Voters)
        {
            Add(old, 0, old.Lifetime);
            _cluster.Run(pause);
            _members.Remove(old);
            old.Retire();
            Call(Draw(Voters), $"key{period}.{_random.Below(KeyCount)}");
            _cluster.Run(pause);
            while (old.Agent is not null)
            {
                _cluster.Run(0.1);
            }
        }

        _cluster.Run(5);
        if (EnsureMajority())
        {
            throw new SimFailureException("the majority was lost in a replacement without faults");
        }
    }

    /// <returns>Whether a reset was needed.</returns>
    private bool EnsureMajority()
    {
        Excuses.Count(OnceChecker.Examinations);
        List<VoteStore> books = Voters.ConvertAll(machine => machine.Agent!.Votes!);
        if (VoterMajority.LatestOf(books) is null && Voters.TrueForAll(static machine => machine.HasDefaultStore))
        {
            AskForFirstSet(books);
        }

        if (VoterMajority.Exists(books))
        {
            return false;
        }

        // Here a retirement ends with a power failure after ten seconds, so all count as vanished.
        bool IsGone(Voter voter) => !_members.Exists(one => one.Name == voter.Name.ToString() && one.WipeCount == 0);
        Scenarios.Require(_checker.Reset(books, IsGone, IsGone));
        List<string?> errors = Draw(Voters).ResetVoters();
        _cluster.Run(15);
        return errors is [null] ? true : throw new SimFailureException($"a reset has ended with [{string.Join(", ", errors)}]");
    }

    // Default stores choose their voters at the first call that all members answer. It names those that are gone.
    private void AskForFirstSet(List<VoteStore> books)
    {
        _ = Call(Draw(Voters), "first");
        _cluster.Run(15);
        if (VoterMajority.LatestOf(books) is not null)
        {
            return;
        }

        Excuses.UseFor(OnceChecker.OnceFirstSetHeldUp, this);
        _cluster.Machines.FindAll(machine => !_members.Contains(machine))
            .ForEach(gone => Draw(Voters).Remove(gone, prune: true));
        _cluster.Run(15);
    }

    private void Add(Machine seed, double delay, NodeLifetime lifetime)
    {
        Machine joiner = _cluster.Add();
        joiner.Lifetime = lifetime;
        joiner.RefusesWhenDown = _random.Happens(0.5);
        _members.Add(joiner);
        joiner.Start();
        _cluster.After(delay, () => joiner.Join([seed]));
    }

    private void ChangeMembers()
    {
        if (Eligible.Count > 3 && _random.Happens(0.5))
        {
            Machine leaver = Draw(Voters);
            _members.Remove(leaver);
            (_random.Happens(0.5) ? leaver.Retire : (Action)leaver.Kill)();
            _unremoved.AddRange(leaver.Lifetime == NodeLifetime.Lasting ? [leaver] : []);
            _cluster.After(10, leaver.Kill);
        }
        else if (_random.Happens(0.3))
        {
            Machine wiped = Draw(Voters);
            wiped.Kill();
            wiped.WipeStore();
            _checker.Wipe(wiped.Slot);
            _cluster.After(_random.Between(0, 5), () => Restart(wiped));
        }
        else
        {
            Add(Draw(Voters), _random.Between(0, 3), _random.Happens(0.2) ? NodeLifetime.Ephemeral : DrawLifetime());
        }
    }

    private void Fault()
    {
        Machine machine = Draw(_members);
        switch (_random.Below(9))
        {
            case 0 or 1:
                _world.Network.Heal();
                _cluster.Isolate([.. _cluster.Machines.Where(_ => _random.Happens(0.5))]);
                break;
            case 2:
                _world.Network.Heal();
                break;
            case 3:
                machine.Agent?.Freeze(_random.Between(0, 20));
                break;
            case 4:
                machine.Votes.IsFull = !machine.Votes.IsFull;
                break;
            case 5:
                machine.Leave();
                _cluster.After(_random.Between(2, 15), () => Restart(machine));
                break;
            case 6:
                _members.ForEach(one => one.Kill());
                _members.ForEach(Restart);
                break;
            case 7:
                _world.Network.Cut(machine.Slot, Draw(_members).Slot, Instant.Never);
                break;
            default:
                machine.Kill();
                _cluster.After(_random.Between(0, _random.Happens(0.5) ? 0.1 : 15), () => Restart(machine));
                break;
        }
    }

    private void Restart(Machine machine)
    {
        if (_members.Contains(machine))
        {
            machine.Start();
            _cluster.After(_random.Between(0, _random.Happens(0.7) ? 0.05 : 5), () => machine.Join(_members));
        }
    }

    private void Examine(string key)
    {
        _cluster.Run(15);
        EnsureMajority();
        _blocked.Mend(Voters);
        Machine[] voters = _random.Shuffled([.. Voters]);
        Machine[] agreed = [.. voters.Where(machine => machine.Set?.Has(ByteString.FromText(machine.Name)) == true)];
        if (agreed.Length != Math.Min(Eligible.Count, Limits.VoterCountMax)
            || agreed[0].Set!.Voters.Length != agreed.Length || agreed.Except(Eligible).Any())
        {
            throw new SimFailureException($"the voters are {voters[0].Set} among {string.Join(", ", voters.Select(one => one.Name))}");
        }

        _world.Network.CalmLoss = _random.Swarm(0.05, 0.2);
        Machine[] minority = agreed[..((agreed.Length - 1) / 2)];
        if (_random.Happens(0.5))
        {
            _cluster.Isolate(minority);
        }
        else
        {
            Array.ForEach(minority, machine => machine.Kill());
        }

        _cluster.Run(_random.Happens(0.5) ? 0 : 20);

        // Some nodes call twice.
        List<(Machine Machine, List<OnceResult> Results)> calls =
            [.. voters.Concat(voters[^_random.Below(3)..]).Select(machine => (machine, Call(machine, key)))];
        _cluster.Run(16);
        foreach ((Machine machine, List<OnceResult> results) in calls)
        {
            bool isDecided = results is [{ Outcome: OnceOutcome.Won or OnceOutcome.Taken }];
            if (isDecided == minority.Contains(machine))
            {
                throw new SimFailureException(
                    $"{key} has ended on {machine.Name}, of the {(isDecided ? "minority" : "majority")}, with "
                    + $"[{string.Join(", ", results)}]");
            }
        }

        if (!_checker.HasStarted(key))
        {
            throw new SimFailureException($"{key} has not started, although a majority lives");
        }
    }
}
