using System;
using System.Collections.Generic;
using Serf.Primitives.Text;

namespace Serf.Http.Metrics;

/// <summary>A metric with one series for each name. The tables from which the names come are bounded.</summary>
internal sealed class AlarmGauge(string metric, string help)
{
    private readonly SortedDictionary<string, double> _values = new(StringComparer.Ordinal);

    // Names that look alike share one series.
    public void Set(string name, double value)
    {
        string label = VisibleText.Of(name);
        _values[label] = Math.Max(_values.GetValueOrDefault(label), value);
    }

    public void Write(MetricsText text)
    {
        text.Begin(metric, MetricsText.Gauge, help);
        foreach ((string name, double value) in _values)
        {
            text.Add(metric, value, ("name", name));
        }
    }
}
