using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;

namespace Serf.Compare.Report;

/// <summary>
/// The results as a Markdown table that is aligned on a screen, too. Each figure has its median over the rounds, with
/// the lowest and highest in brackets.
/// </summary>
internal sealed class Table
{
    private const double Tolerance = 0.1;

    private readonly string _first;
    private readonly string? _second;
    private readonly List<Figure> _figures = [];
    private readonly Dictionary<(Figure, string?), Samples> _samples = [];
    private readonly List<string> _remarks = [];

    /// <param name="first">The program that must reach the goals.</param>
    /// <param name="second">The program that sets them; null for none.</param>
    public Table(string first, string? second)
    {
        _first = first;
        _second = second;
    }

    public void Add(Figure figure, string program, double value)
    {
        Introduce(figure);
        SamplesOf(figure, program).Add(value);
    }

    /// <summary>The second program is another build of the first, which then must not be worse.</summary>
    public bool ComparesBuilds { get; init; }

    /// <summary>The figures that are worse than those of the other build.</summary>
    public IEnumerable<Figure> Regressions => _figures.Where(IsRegression);

    /// <summary>The figures that have missed their goal, or have no value for it.</summary>
    public IEnumerable<Figure> Missed => _figures.Where(figure => CellsOf(figure)[^1] is "missed" or "not measured");

    /// <summary>Adds a line, which stays even if it gets no number.</summary>
    public void Introduce(Figure figure)
    {
        if (!_figures.Contains(figure))
        {
            _figures.Add(figure);
        }
    }

    /// <summary>Adds a remark below the table, such as a loss or a failure.</summary>
    public void Remark(string text) => _remarks.Add(text);

    public string ToMarkdown()
    {
        IEnumerable<Figure> figures = _figures.OrderBy(figure => figure.Rank);
        List<string[]> rows = [["measure", _second ?? "", _first, "ratio", "goal", ""], .. figures.Select(CellsOf)];
        rows = _second is null ? rows.ConvertAll<string[]>(row => [row[0], row[2], row[4], row[5]]) : rows;
        int[] widths = [.. Enumerable.Range(0, rows[0].Length).Select(column => rows.Max(row => row[column].Length))];
        StringBuilder text = new();
        AppendRow(text, rows[0], widths);
        text.Append('|').AppendJoin('|', widths.Select((width, column) =>
            IsNumber(column, widths) ? $" {new string('-', Math.Max(1, width - 1))}: " : $" {new string('-', Math.Max(3, width))} "));
        text.Append("|\n");
        rows.Skip(1).ToList().ForEach(row => AppendRow(text, row, widths));
        if (_remarks.Count > 0)
        {
            text.Append('\n').AppendJoin("", _remarks.Select(remark => $"- {remark}\n"));
        }

        return text.ToString();
    }

    /// <summary>Shows three significant digits and separates thousands.</summary>
    public static string Format(double value)
    {
        int decimals = value is 0 or >= 99.95 ? 0 : Math.Clamp(2 - (int)Math.Floor(Math.Log10(Math.Abs(value))), 0, 6);
        return value.ToString($"N{decimals}", CultureInfo.InvariantCulture);
    }

    // The last two columns have the goal and the verdict.
    private static bool IsNumber(int column, int[] widths) => column > 0 && column < widths.Length - 2;

    private static void AppendRow(StringBuilder text, string[] cells, int[] widths)
    {
        text.Append('|').AppendJoin('|', cells.Select((cell, column) =>
            IsNumber(column, widths) ? $" {cell.PadLeft(widths[column])} " : $" {cell.PadRight(widths[column])} "));
        text.Append("|\n");
    }

    private string[] CellsOf(Figure figure)
    {
        Samples first = SamplesOf(figure, _first);
        Samples second = SamplesOf(figure, _second);
        bool both = first.Count > 0 && second.Count > 0;
        bool decides = figure.Goal.Kind is GoalKind.AtMost or GoalKind.AtLeast ? first.Count > 0 : both;

        // Relative goals are set by HashiCorp Serf.
        bool hasGoal = ComparesBuilds
            ? figure.Goal.Kind is GoalKind.AtMost or GoalKind.AtLeast
            : figure.Goal.Kind != GoalKind.None;
        return
        [
            figure.Unit.Length > 0 ? $"{figure.Name}, {figure.Unit}" : figure.Name,
            Spread(second),
            Spread(first),
            both && second.Median != 0 ? Format(first.Median / second.Median) : "",
            hasGoal ? figure.Goal.Describe(figure.Unit) : "",
            IsRegression(figure) ? "worse"
            : !hasGoal ? ""
                : !decides ? "not measured"
                : figure.Goal.IsReached(first.Median, both ? second.Median : 0, both ? second.Most : 0) ? "ok" : "missed",
        ];
    }

    // Even the best round is worse than the other build's worst one, by more than the tolerance.
    private bool IsRegression(Figure figure)
    {
        Samples first = SamplesOf(figure, _first);
        Samples second = SamplesOf(figure, _second);
        return ComparesBuilds && !figure.IsContext && second.Count > 0
            && (first.Count == 0 || (figure.IsMoreBetter
                ? first.Most < second.Least * (1 - Tolerance)
                : first.Least > second.Most + (Math.Abs(second.Most) * Tolerance)));
    }

    private static string Spread(Samples samples) => samples.Count switch
    {
        0 => "none",
        1 => Format(samples.Median),
        _ => $"{Format(samples.Median)} ({Format(samples.Least)} to {Format(samples.Most)})",
    };

    public Samples SamplesOf(Figure figure, string? program)
    {
        if (!_samples.TryGetValue((figure, program), out Samples? samples))
        {
            _samples[(figure, program)] = samples = new Samples();
        }

        return samples;
    }
}
