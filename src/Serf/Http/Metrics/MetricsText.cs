using System;
using System.Globalization;
using System.Text;

namespace Serf.Http.Metrics;

/// <summary>Writes the Prometheus text format.</summary>
internal sealed class MetricsText
{
    public const string Counter = "counter";
    public const string Gauge = "gauge";
    public const string Summary = "summary";

    private readonly StringBuilder _text = new();

    public void Clear() => _text.Clear();

    public byte[] ToBytes() => Encoding.UTF8.GetBytes(_text.ToString());

    public void Begin(string metric, string type, string help) =>
        _text.Append("# HELP ").Append(metric).Append(' ').Append(help)
            .Append("\n# TYPE ").Append(metric).Append(' ').Append(type).Append('\n');

    public void Add(string metric, double value, params ReadOnlySpan<(string Name, string Value)> labels)
    {
        _text.Append(metric);
        char before = '{';
        foreach ((string name, string text) in labels)
        {
            _text.Append(before).Append(name).Append("=\"");
            foreach (char unit in text)
            {
                AppendEscaped(unit);
            }

            _text.Append('"');
            before = ',';
        }

        _text.Append(labels.IsEmpty ? " " : "} ");
        _text.Append(CultureInfo.InvariantCulture, $"{value}\n");
    }

    private void AppendEscaped(char unit)
    {
        if (unit is '\\' or '"')
        {
            _text.Append('\\').Append(unit);
        }
        else if (unit == '\n')
        {
            _text.Append("\\n");
        }
        else if (unit == '\t' || !char.IsControl(unit))
        {
            _text.Append(unit);
        }
        else
        {
            // The format has no escape for other control characters. Their value becomes text: \x1b.
            _text.Append(CultureInfo.InvariantCulture, $"\\\\x{(int)unit:x2}");
        }
    }
}
