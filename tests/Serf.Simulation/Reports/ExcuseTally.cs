using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;

namespace Serf.Simulation.Reports;

/// <summary>How often checkers have used each <see cref="Excuse"/>, in one world or in a campaign.</summary>
internal sealed class ExcuseTally
{
    // Standard deviations of a Poisson count, so that a short campaign does not fail by chance.
    private const double Tolerance = 3;

    private readonly Dictionary<Excuse, long> _uses = [];
    private readonly HashSet<(Excuse Excuse, object Cause)> _causes = [];
    private readonly Dictionary<string, long> _units = new(StringComparer.Ordinal);

    public long this[Excuse excuse] => _uses.GetValueOrDefault(excuse);

    private IEnumerable<Excuse> Used => _uses.Keys.OrderBy(static excuse => excuse.Name, StringComparer.Ordinal);

    public void Use(Excuse excuse) => _uses[excuse] = this[excuse] + 1;

    /// <summary>
    /// Counts one use for each cause in this world. The tolerance holds only for uses that are independent, and one
    /// fault may need an excuse many times.
    /// </summary>
    public void UseFor(Excuse excuse, object cause)
    {
        if (_causes.Add((excuse, cause)))
        {
            Use(excuse);
        }
    }

    /// <summary>Counts occasions on which an excuse with this <see cref="Excuse.Unit"/> might be needed.</summary>
    public void Count(string unit, long count = 1) => _units[unit] = _units.GetValueOrDefault(unit) + count;

    public void Add(ExcuseTally other)
    {
        foreach ((Excuse excuse, long count) in other._uses)
        {
            _uses[excuse] = this[excuse] + count;
        }

        foreach ((string unit, long count) in other._units)
        {
            Count(unit, count);
        }
    }

    /// <returns>A line for each excuse that was used too often. A campaign with one has failed.</returns>
    public List<string> Overused() =>
        [.. Used.Where(IsOverused).Select(excuse => $"excuse used too often: {Describe(excuse)}")];

    public override string ToString() => string.Concat(Used.Select(excuse => $"  excuse {Describe(excuse)}\n"));

    private bool IsOverused(Excuse excuse)
    {
        double expected = excuse.RateMax * _units.GetValueOrDefault(excuse.Unit);
        return this[excuse] > Math.Ceiling(expected + (Tolerance * Math.Sqrt(expected)));
    }

    private string Describe(Excuse excuse) => string.Create(
        CultureInfo.InvariantCulture,
        $"{excuse.Name}: {this[excuse]} in {_units.GetValueOrDefault(excuse.Unit)} {excuse.Unit}, "
        + $"limit {excuse.RateMax} each ({excuse.Page})");
}
