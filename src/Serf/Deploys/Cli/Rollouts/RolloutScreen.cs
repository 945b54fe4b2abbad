using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cluster;
using Serf.Cluster.Members;
using Serf.Cluster.Results;
using Serf.Deploys.Kept;
using Serf.Deploys.Rollouts;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Host;
using Serf.Linux.Runtime;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Rollouts;

/// <summary>A deploy and its rollback in a terminal: a heading, a row for each server, and a live line.</summary>
internal sealed class RolloutScreen(CliContext context, LiveLine live)
{
    // Enough to tell the hashes of two commits apart.
    private const int LabelWidthMax = 12;
    private const int DetailWidthMin = 20;
    private const int AwaitedCountMax = 3;

    // What this client has last run on each server. One that has failed shows no version in its tags.
    private readonly Dictionary<string, string> _tried = [];
    private readonly Dictionary<string, Row> _rows = [];
    private ByteString _tag;
    private string _heading = "";
    private string _label = "";

    // Stands for the version of a server without a tag.
    private string _unshown = "";
    private string _place = "";
    private int _nameWidth;
    private int _changeWidth;

    /// <param name="isFirst">Nothing was deployed under this name before.</param>
    public void Begin(UserEvent version, string heading, bool isFirst)
    {
        _unshown = isFirst ? "none" : "?";
        _heading = heading;
        _label = Short(KeptEntry.LabelOf(version));
        _tag = ByteString.FromText(KeptEntry.TagPrefix + version.Name);
        _rows.Clear();
        Wait("Waiting for the servers to tell their versions");
    }

    /// <inheritdoc cref="LiveLine.Show"/>
    public void Wait(string text) => live.Show(text);

    /// <inheritdoc cref="IRolloutReporter.Planned"/>
    public void ShowPlan(List<RpcMember> members, int batchSize)
    {
        foreach (RpcMember member in members)
        {
            _nameWidth = Math.Max(_nameWidth, MemberSelection.NameOf(member).Length);
            _changeWidth = Math.Max(_changeWidth, ChangeOf(member).Length);
        }

        string pace = batchSize == 1 ? "one server" : $"{Math.Min(batchSize, members.Count)} servers";
        Wait("");
        context.Error.Write(VisibleText.Of(members.Count > 1 ? $"{_heading}, {pace} at a time" : _heading) + "\n");
    }

    /// <inheritdoc cref="IRolloutReporter.BatchBegins"/>
    public void BeginBatch(List<RpcMember> members, int number, int count)
    {
        members.ForEach(member => _rows[MemberSelection.NameOf(member)] = new(ChangeOf(member), MonotonicClock.Now));
        _place = count > 1 ? $" (batch {number} of {count})" : "";
        ShowAwaited();
    }

    public void BeginBefore(string node)
    {
        _rows[node] = new("-before", MonotonicClock.Now) { IsBefore = true };
        Wait($"Waiting for -before on {node}");
    }

    /// <summary>Prints the server's row, and another one if its result changes.</summary>
    /// <param name="status">Why the server has no result; null if its report must tell.</param>
    public void ShowResult(string node, EventReport report, string? status = null)
    {
        Row row = _rows.GetValueOrDefault(node) ?? new("", MonotonicClock.Now);
        (string word, Colour colour, string detail) = report switch
        {
            { IsSuccess: true } => ("ok", Colour.Good, Seconds(MonotonicClock.Now - row.BegunAt)),
            { State: RunState.Ended } => ("failed", Colour.Bad, FailureCause.Of([report])),
            _ => ("unknown", Colour.Warning, status ?? HeldNode.FailureOf(report)),
        };
        if (!report.IsCounted || row.Result == word)
        {
            return;
        }

        if (_rows.ContainsKey(node) && !row.IsBefore && !ServerFailure.IsRefusal(report))
        {
            _tried[node] = _label;
        }

        _rows[node] = row with { Result = word };
        ShowAwaited();
        string start = VisibleText.Of($"{node.PadRight(_nameWidth)}  {row.Change.PadRight(_changeWidth)}  ");
        word = word.PadRight("unknown ".Length);
        int room = Math.Max(Terminal.Size.Columns - 1 - start.Length - word.Length, DetailWidthMin);
        context.Error.Write(start + ScreenText.Paint(word, ScreenText.HasColours(context) ? colour : Colour.None)
            + ScreenText.Cut(VisibleText.Of(detail), room) + "\n");
    }

    private static string Short(string label) => ScreenText.Cut(label, LabelWidthMax);

    private static string Seconds(TimeSpan time) =>
        time.TotalSeconds.ToString("0.0", CultureInfo.InvariantCulture) + "s";

    private string ChangeOf(RpcMember member)
    {
        string from = _tried.GetValueOrDefault(MemberSelection.NameOf(member)) ?? member.Tags[_tag.Span].ToString();
        return $"{(from.Length > 0 ? Short(from) : _unshown)} -> {_label}";
    }

    private void ShowAwaited()
    {
        List<string> open = [.. _rows.Keys.Where(node => _rows[node].Result is null).Order(StringComparer.Ordinal)];
        Wait(open.Count == 0 ? "" : $"Waiting for {NameList.Of(open, AwaitedCountMax)} to install {_label}{_place}");
    }

    private sealed record Row(string Change, Instant BegunAt)
    {
        public bool IsBefore { get; init; }

        /// <summary>The word that was printed; null before.</summary>
        public string? Result { get; init; }
    }
}
