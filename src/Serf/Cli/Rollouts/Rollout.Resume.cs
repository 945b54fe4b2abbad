using System.Collections.Generic;
using Serf.Cluster.Results;

namespace Serf.Cli.Rollouts;

// The command for whatever remains.
internal sealed partial class Rollout
{
    private void PrintResume()
    {
        List<string> failed =
            _outcome.Nodes(static outcome => outcome is not (NodeOutcome.Succeeded or NodeOutcome.Excused));
        if (_hasConflict)
        {
            // The newer event may have reached nodes that had finished.
            string line = flags.ResumeCommand(command, default, [], new EventOutcome(expectation));
            string other = sender.IsQuery ? "rollout" : "event";
            context.Error.Write($"To resume from the first node, in spite of the newer {other}:\n  {line}\n");
        }
        else if (failed.Count + _rest.Count > 0)
        {
            List<string> also = [.. failed, .. _rest.FindAll(one => one.Name <= _after).ConvertAll(NameOf)];
            string line = flags.ResumeCommand(command, _after, also, _outcome);
            List<string> open =
                _outcome.Nodes(static one => one is NodeOutcome.Unfinished or NodeOutcome.Down or NodeOutcome.Unknown);
            open.RemoveAll(node =>
                _outcome.Reports[node].State == RunState.NotRun || (IsCommand && _downAtStart.Contains(node)));
            open.AddRange(failed.FindAll(node => _outcome.Reports.GetValueOrDefault(node)?.IsFromNewAgent == true));
            if (open.Count > 0 && !sender.IsQuery)
            {
                string what = IsCommand ? "command" : "handler";
                Warn($"these members have no result, and may run the {what} twice if you resume with them", open);
            }

            string retry = failed.Count > 0 ? " and retry the failed nodes" : "";
            context.Error.Write($"To resume{retry}:\n  {line}\n");
        }
    }
}
