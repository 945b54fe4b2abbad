using Serf.Cli.Files;
using Serf.Cli.Signing;
using Serf.Deploys.Cli.Rollouts;
using Serf.Jobs.Cli;

namespace Serf.Cli.Events;

/// <summary>The help text of <c>serf event</c>, with the flags of its extensions.</summary>
internal static class EventHelp
{
    public const string Text = $$"""
        Usage: serf event [options] NAME [PAYLOAD]

          Sends a user event to every member of the cluster and returns immediately.
          Each member runs its handlers for NAME, with the payload on stdin. With -wait,
          the command waits for the handlers and exits with 0 only if all of them
          succeed. A payload can have about 9 kB; send larger data with -file.

        Options:

          -coalesce=true|false      Let nodes skip all but the last of several events
                                    with this name; applies to events that arrive close
                                    together. Turn it off when a user: handler must see
                                    every event. Jobs of a work queue are never
                                    coalesced. Default: true.
        {{ClientCommand.ConnectionHelp}}

          What to send, and where:
          -node=NODE                Run handlers only on this node. May be repeated, or
                                    be a list with commas. Default: all nodes.
          -tag=KEY=EXPRESSION       Run handlers only on nodes with a matching tag.
                                    Must match the whole value. May be repeated; all
                                    must match. Default: all nodes.
        {{FileUpload.Help}}
          -expires=TIME             Do not run handlers after this time, such as 10m; a
                                    node that comes back later skips the event.
                                    Default: no limit; 24h with -sign; or
                                    event_store_age if serf signs by itself.
        {{JobFlags.Help}}
        {{SignFlag.AutomaticHelp}}
        {{DryRun.Help}}

          Results:
          -wait=TIME                Wait up to this long for the handlers on all live
                                    nodes; -wait alone means 5m after any -delay, or no
                                    limit with -stdin. Default: do not wait.
          -follow                   Print the output of the handlers as it appears.
                                    Implies -wait. Default: false.
          -expect=NUMBER            How many nodes must succeed with -wait or -batch: a
                                    number or a percentage, such as 5 or 90%. "alive"
                                    ignores nodes that were already down. Default: 100%.
          -retry=ID                 Retry an earlier event wherever it has not
                                    succeeded, and wait. Sends no event. Default: none.
          -print-id                 Print only the ID of the event or job, for scripts.
                                    Default: false.
          -format=text|json         Output format; json prints one object per line.
                                    Default: text.

        {{RepairFlags.Help}}

          Many events or jobs:
          -stdin                    Send one uncoalesced event for each line of stdin,
                                    in order. Skips empty lines. Waits while the agent
                                    is full. Exits with 0 only if all are confirmed.
                                    With -wait, NAME must be a queue, and all its jobs
                                    must succeed. Default: false.
          -0                        With -stdin, each payload ends with a NUL byte, as
                                    from "find -print0". Default: false.

          A few nodes at a time:
        {{RolloutFlags.Help}}
        {{HealthFlags.ReturnHelp}}

          Nodes that join or return later:
          -keep                     After it has succeeded on the live nodes, run it on
                                    each node that joins or returns. Implies -batch.
                                    See "serf kept". Default: false.
          -force                    With -keep, also run on nodes that have this
                                    version. Allows -node. Default: false.

        Examples:

          Purge a page from all caches, and see where that fails:

          $ serf event -wait purge /index.html

          Watch the output of a handler on all nodes:
            $ serf event -follow reindex

          Send a file, which the handler finds at $SERF_FILE:
            $ serf event -file=prices.csv -wait import

          Run a handler on three web servers at a time, stopping if one fails:

          $ serf event -tag=role=web -batch=3 reindex

          Tell all web servers, and those that come later:

            $ serf event -keep -tag=role=web log-level debug

          Add a job to a work queue, then one whose payload looks like a flag:

          $ serf event compress a.log
          $ serf event -- compress -v

          Add a job that starts tomorrow:
            $ serf event -delay=1d remind anna

          Add a job for each file, and wait for all of them:
            $ find . -name '*.log' | serf event -stdin -wait compress
        """;
}
