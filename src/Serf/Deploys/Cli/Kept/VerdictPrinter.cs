using System.Collections.Generic;
using Serf.Cli;
using Serf.Deploys.Rollouts.Verdicts;
using Serf.Primitives.Text;

namespace Serf.Deploys.Cli.Kept;

/// <summary>Holds the verdict of a command back until all else is printed, including its errors.</summary>
internal sealed class VerdictPrinter(CliContext context)
{
    private KeptVerdict? _last;

    // The deploy that -auto-rollback undoes.
    private KeptVerdict? _undone;
    private bool _isPrinted;

    public void Take(KeptVerdict verdict) => _last = verdict;

    /// <summary>A log tells of a failure before <c>-auto-rollback</c> deals with it. A screen has its rows.</summary>
    public void LogFailure()
    {
        if (context.Screen is null)
        {
            Write(_last?.Lines(rollsBack: true));
        }
    }

    /// <summary>The next verdict is that of the rollback of the last one.</summary>
    public void BeginRollback() => (_undone, _last, _isPrinted) = (_last, null, false);

    /// <summary>Does nothing if the verdict is printed, or no rollout has begun.</summary>
    public void Print()
    {
        context.Screen?.Wait("");
        if (!_isPrinted)
        {
            Write(_undone?.LinesAfter(_last) ?? _last?.Lines());
        }
    }

    private void Write(List<string>? lines)
    {
        lines?.ForEach(line => context.Error.Write(VisibleText.Of(line) + "\n"));
        _isPrinted = true;
    }
}
