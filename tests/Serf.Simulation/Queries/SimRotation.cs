using System;
using System.Collections.Generic;
using Serf.Cluster.Keys;
using Serf.Primitives;
using Serf.Simulation.Checkers;
using Serf.Simulation.Nodes;
using Serf.Simulation.Reports;
using Serf.Wire.Crypto;

namespace Serf.Simulation.Queries;

/// <summary>
/// A key rotation as an operator does it: a new key is installed, used, and all others are removed, each step
/// by another node, and again until every node has said yes.
/// </summary>
internal sealed class SimRotation
{
    private readonly SimWorld _world;
    private readonly byte[] _key;
    private readonly Queue<string> _obsolete = new();
    private readonly List<Instant> _removals = [];
    private Step _step = Step.Survey;

    public SimRotation(SimWorld world)
    {
        _world = world;
        _key = SimKeys.NewKey(world.Random);
        Continue();
    }

    private enum Step
    {
        Survey,
        Install,
        Use,
        Remove,
        Done,
    }

    /// <summary>The next step, or null.</summary>
    public string? Remaining => _step == Step.Done ? null : $"the rotation of keys is at {_step}";

    /// <summary>Whether nodes began to remove a key then: what it seals and is on its way is lost.</summary>
    public bool HasRemoved(Instant from, Instant to) => _removals.Exists(began => began >= from && began <= to);

    private string NewKey => Convert.ToBase64String(_key);

    private void Continue()
    {
        switch (_step)
        {
            case Step.Survey:
                Order(KeyOperation.List, [], Surveyed);
                break;
            case Step.Install:
                Order(KeyOperation.Install, _key, _ => _step = Step.Use);
                break;
            case Step.Use:
                Order(KeyOperation.Use, _key, _ => _step = Step.Remove);
                break;
            default:
                Order(KeyOperation.Remove, Convert.FromBase64String(_obsolete.Peek()), _ => Removed());
                break;
        }
    }

    private void Order(KeyOperation operation, byte[] key, Action<KeyReport> succeeded)
    {
        SimHost host = _world.DrawRunning();
        if (operation == KeyOperation.Remove)
        {
            _removals.Add(_world.Now);
        }

        host.OperateKeys(operation, key, (report, error) =>
        {
            host.Require(KeyReportChecker.Observe(operation, report, error));
            _world.Report.Excuses.Count(NodeExcuses.Steps);
            if (error is null)
            {
                _world.Report.See(CoveragePoint.RotationStep);
                succeeded(report);
            }
            else
            {
                // A query misses a node now and then; the bound of the examination ends this.
                _world.Report.Excuses.Use(NodeExcuses.RotationStepRepeated);
            }

            if (_step != Step.Done)
            {
                Continue();
            }
        });
    }

    private void Removed()
    {
        _ = _obsolete.Dequeue();
        _step = _obsolete.Count > 0 ? Step.Remove : Step.Survey;
    }

    private void Surveyed(KeyReport report)
    {
        foreach (string key in report.Keys.Keys)
        {
            if (key != NewKey)
            {
                _obsolete.Enqueue(key);
            }
        }

        if (_obsolete.Count > 0)
        {
            _step = Step.Install;
            return;
        }

        foreach (SimHost? host in _world.Hosts)
        {
            if (host?.Serf.Swim.Options.Encryption is { Keyring: Keyring ring })
            {
                bool isNew = ring.Count == 1 && ring.KeyAt(0).SequenceEqual(_key);
                host.Require(isNew ? null : $"has {ring.Count} keys after the rotation, or the wrong one");
            }
        }

        _world.Report.See(CoveragePoint.Rotation);
        _step = Step.Done;
    }
}
