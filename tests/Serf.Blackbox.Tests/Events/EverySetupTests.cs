using System;
using System.Collections.Generic;
using System.Globalization;
using System.IO;
using System.Linq;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Events;

/// <summary>
/// The basic behaviours of events, queries and handlers, each on every setup. The commands are the same on all
/// of them: none has <c>-sign</c>.
/// </summary>
[Trait("Client", "Native")]
public sealed class EverySetupTests : BlackboxTest
{
    private static readonly Dictionary<string, Action<EverySetupTests>> _behaviours = new()
    {
        ["a single agent logs an event"] = test => test.LogsEvent(),
        ["every node gets an event and its payload"] = test => test.DeliversEvent(),
        ["sending does not wait for the handler"] = test => test.ReturnsAtOnce(),
        ["a payload must fit into a packet"] = test => test.LimitsPayload(),
        ["a node that was down gets events, but no queries"] = test => test.CatchesUp(),
        ["events of one name are coalesced to the last"] = test => test.Coalesces(),
        ["with -coalesce=false every item runs"] = test => test.RunsEveryItem(),
        ["flags and variables give the RPC address and token"] = test => test.FindsAgent(),
        ["a handler gets the variables of its node and event"] = test => test.SetsVariables(),
        ["a handler may be a pipeline"] = test => test.RunsPipeline(),
        ["filters select the events of each handler"] = test => test.Filters(),
        ["each member event has its members on stdin"] = test => test.ReportsMembers(),
        ["selected nodes answer with stdout and stderr"] = test => test.AnswersQuery(),
        ["a failure or too much output gives no answer"] = test => test.WithholdsAnswer(),
        ["a process detaches by redirecting its output"] = test => test.Detaches(),
    };

    private static readonly string[] _openNames =
        ["big", "by", "de*", "disk", "hello", "holds", "list", "load", "ping", "print", "queue", "restart"];

    private readonly Dictionary<string, string> _variables = [];
    private Setup _setup;
    private string _signer = "";

    public enum Setup
    {
        /// <summary>Only flags: no key, no store and no snapshot.</summary>
        Plain,

        /// <summary>The files of <c>serf init</c>, and of <c>serf join</c> with an invite.</summary>
        Init,

        /// <summary>As <see cref="Init"/>, and every name needs a signature.</summary>
        Signatures,

        /// <summary>Signatures for all names but those that the behaviours send. The sender has no key.</summary>
        OpenNames,
    }

    public static MatrixTheoryData<Setup, string> Table => new(Enum.GetValues<Setup>(), _behaviours.Keys);

    // A command that ends when the test writes the file "go", or has ended.
    private string Blocked => $"while [ -d {Folder} ] && [ ! -e {PathOf("go")} ]; do sleep 0.05; done";

    [Theory]
    [MemberData(nameof(Table))]
    public void It_holds(Setup setup, string behaviour)
    {
        _setup = setup;
        if (setup is Setup.Signatures or Setup.OpenNames)
        {
            _signer = "me:" + Succeeded(Cli("keygen", $"-sign={PathOf("me.key")}")).Trim();
            _variables["SERF_SIGN"] = setup == Setup.Signatures ? PathOf("me.key") : "";
        }

        _behaviours[behaviour](this);
    }

    private void LogsEvent()
    {
        Agent a = First();
        Run(a, "event", "hello");

        a.Process.WaitForOutput("[INFO] agent: Received event: user-event: hello");
    }

    private void DeliversEvent()
    {
        Agent a = First(Records("user", "a"));
        Second(a, Records("user", "b"));
        Run(a, "event", "deploy", "two words");
        Run(a, "event", "restart");

        Assert.All(["a", "b"], file => Assert.Equal(["deploy two words", "restart "], AwaitRecorded(file, 2).Order()));
    }

    private void ReturnsAtOnce()
    {
        Agent a = First($"-event-handler=user={Blocked}; cat >> {PathOf("runs")}");
        Run(a, "event", "deploy", "v1");

        Assert.Empty(Recorded("runs"));
        Write("go", "");
        Assert.Equal(["v1"], AwaitRecorded("runs", 1));
    }

    private void LimitsPayload()
    {
        Agent a = First();
        Second(a, Records("user", "b"));

        string fitting = new('x', 9000);
        CliResult refused = Cli("event", $"-rpc-addr={a.Rpc}", "-coalesce=false", "big", new string('x', 9216));
        Run(a, "event", "-coalesce=false", "big", fitting);

        Assert.Equal(1, refused.ExitCode);
        Assert.Contains("limit", refused.Error, StringComparison.Ordinal);
        Assert.Equal([$"big {fitting}"], AwaitRecorded("b", 1));
    }

    private void CatchesUp()
    {
        Agent a = First();
        Agent b = Second(a, Records("user,query", "b"));
        Run(a, "event", "-wait", "-expect=1", "deploy", "v1");
        AwaitRecorded("b", 1);
        Kill(a, b);
        Run(a, "query", "-timeout=1ms", "load");
        Run(a, "event", "deploy", "v2");

        // Gossip also goes to a member that has just failed, so one that is back at once is not down for the query.
        Eventually.True(
            "the query is no longer gossiped",
            Eventually.Patience,
            () => a.Run("info").Contains("query_queue = 0\n", StringComparison.Ordinal),
            () => a.Run("info"));

        string[] join = _setup == Setup.Plain ? [$"-join={a.Gossip}"] : [];
        Launch("b", b.Address, [Records("user,query", "b"), .. join]);

        AwaitLine("b", "deploy v2");
        Assert.Equal(["deploy v1", "deploy v2"], Recorded("b").Distinct());
    }

    private void Coalesces()
    {
        const int Count = 10;
        Agent a = First(Records("user", "a"));
        Second(a, Records("user", "b"));
        for (int number = 1; number <= Count; number++)
        {
            Run(a, "event", "deploy", $"v{number}");
        }

        // A busy machine spreads the events over more than one period.
        Assert.All(["a", "b"], file => Assert.InRange(AwaitLine(file, $"deploy v{Count}").Length, 1, Count - 1));
    }

    private void RunsEveryItem()
    {
        const int Count = 10;
        Agent a = First(Records("user:queue", "a"));
        Second(a, Records("user:queue", "b"));
        for (int number = 1; number <= Count; number++)
        {
            Run(a, "event", "-coalesce=false", "queue", "item");

            // Only neighbours are coalesced, because an item never runs before an earlier event of its name.
            Run(a, "event", "queue", "replaced");
            Run(a, "event", "queue", $"{number}");
        }

        Assert.All(["a", "b"], file =>
        {
            string[] runs = AwaitLine(file, $"queue {Count}");
            Assert.Equal(Count, runs.Count(run => run == "queue item"));
            Assert.InRange(runs.Count(run => run == "queue replaced"), 0, Count - 1);
        });
    }

    private void FindsAgent()
    {
        Agent a = First(Records("user", "a"), "-config-file=" + Write("auth.json", """{"rpc_auth": "secret"}"""));
        Assert.Equal(1, Cli("event", $"-rpc-addr={a.Rpc}", "-coalesce=false", "by", "nothing").ExitCode);
        Assert.Equal(1, Cli("event", $"-rpc-addr={a.Rpc}", "-rpc-auth=wrong", "-coalesce=false", "by", "guess").ExitCode);
        Run(a, "event", "-rpc-auth=secret", "-coalesce=false", "by", "flags");
        _variables["SERF_RPC_ADDR"] = a.Rpc;
        _variables["SERF_RPC_AUTH"] = "secret";
        Succeeded(Cli("event", "-coalesce=false", "by", "variables"));

        Assert.Equal(["by flags", "by variables"], AwaitRecorded("a", 2));
    }

    private void SetsVariables()
    {
        const string Common = "$SERF_EVENT $SERF_SELF_NAME $SERF_SELF_ROLE $SERF_TAG_ZONE $SERF_SIGNER";
        Agent a = First();
        Second(
            a, "-tag=role=web", "-tag=zone=east",
            $"-event-handler=user=echo $SERF_USER_EVENT {Common}/$SERF_USER_LTIME >> {PathOf("user")}",
            $"-event-handler=query=echo $SERF_QUERY_NAME {Common}/$SERF_QUERY_LTIME >> {PathOf("query")}");
        for (int turn = 0; turn < 2; turn++)
        {
            Run(a, "event", "-coalesce=false", "ping");
            Query(a, "ping");
        }

        string signer = _setup == Setup.Signatures ? "me" : "";
        Assert.All(["user", "query"], kind =>
        {
            string[] runs = AwaitRecorded(kind, 2);
            Assert.All(runs, run => Assert.Matches($@"^ping {kind} b web east {signer}/\d+$", run));
            long[] times = [.. runs.Select(run => long.Parse(run.Split('/')[1], CultureInfo.InvariantCulture))];
            Assert.True(times[0] < times[1]);
        });
    }

    private void RunsPipeline()
    {
        Agent a = First($"-event-handler=user=cut -d ' ' -f 2 | grep web >> {PathOf("runs")}");
        Run(a, "event", "-coalesce=false", "list", "1 db1\n2 web1");

        Assert.Equal(["web1"], AwaitRecorded("runs", 1));
    }

    private void Filters()
    {
        const string Join = "member-join";
        (string Filter, string[] Runs)[] handlers =
        [
            ("", [Join, Join, "user restart", "user deploy", "query disk", "query load", "member-leave"]),
            ("member-join=", [Join, Join]),
            ("member-join,member-leave=", [Join, Join, "member-leave"]),
            ("user=", ["user restart", "user deploy"]),
            ("user:deploy=", ["user deploy"]),
            ("query=", ["query disk", "query load"]),
            ("query:load=", ["query load"]),
        ];
        Agent a = First([.. handlers.Select((handler, index) =>
            $"-event-handler={handler.Filter}echo $SERF_EVENT $SERF_USER_EVENT$SERF_QUERY_NAME >> {PathOf($"{index}")}")]);
        AwaitRecorded("0", 1);
        Agent b = Second(a);
        AwaitRecorded("0", 2);
        Run(b, "event", "-coalesce=false", "restart");
        Run(b, "event", "-coalesce=false", "deploy");
        AwaitRecorded("0", 4);
        Query(b, "disk");
        Query(b, "load");
        Keep(new SerfProcess(Binaries.Ours, ["leave", $"-rpc-addr={b.Rpc}"]));

        Assert.All(handlers, (handler, index) => Assert.Equal(handler.Runs, AwaitRecorded($"{index}", handler.Runs.Length)));
    }

    private void ReportsMembers()
    {
        Agent a = First($"-event-handler=sed \"s/^/$SERF_EVENT /\" >> {PathOf("runs")}");
        Agent b = Second(a, "-tag=role=web");
        AwaitLine("runs", $"member-join b\t{b.Address}\tweb\trole=web");
        Run(b, "tags", "-set", "role=db");
        string member = $"b\t{b.Address}\tdb\trole=db";
        AwaitLine("runs", $"member-update {member}");
        Kill(a, b);
        AwaitLine("runs", $"member-failed {member}");
        Run(a, "force-leave", "b");
        AwaitLine("runs", $"member-leave {member}");
        Run(a, "force-leave", "-prune", "b");
        AwaitLine("runs", $"member-reap {member}");
    }

    private void AnswersQuery()
    {
        const string Handler = "-event-handler=query:load=printf 'out '; cat >&2";
        Agent a = First(Handler);
        Second(a, Handler, "-tag=role=web");
        string[] both = ["Response from 'a': out now", "Response from 'b': out now"];

        Assert.Equal(both, Query(a, "load", "now"));
        Assert.Equal(both[..1], Query(a, "-node=a", "load", "now"));
        Assert.Equal(both[1..], Query(a, "-tag=role=web", "load", "now"));
    }

    private void WithholdsAnswer()
    {
        Agent a = First();
        Second(a, "-event-handler=query=read size code; yes | tr -d '\\n' | head -c $size; exit $code");

        Assert.Equal(["Response from 'b': yyy"], Query(a, "print", "3 0"));
        Assert.Empty(Query(a, "print", "3 1"));
        Assert.Empty(Query(a, "print", "2000000 0"));
    }

    private void Detaches()
    {
        Agent a = First(
            "-handler-concurrency=64",
            $"-event-handler=user:holds=cat >> {PathOf("holds")}; ({Blocked}) &",
            $"-event-handler=user:detaches=({Blocked}; echo done >> {PathOf("ended")}) > /dev/null 2>&1 &");
        Run(a, "event", "-coalesce=false", "holds", "1");
        Run(a, "event", "-coalesce=false", "holds", "2");
        AwaitRecorded("holds", 1);
        Run(a, "event", "-wait", "detaches");

        Assert.Equal(["1"], Recorded("holds"));
        Assert.Empty(Recorded("ended"));
        Write("go", "");
        Assert.Equal(["1", "2"], AwaitRecorded("holds", 2));
        AwaitLine("ended", "done");
    }

    private Agent First(params string[] flags) => Launch("a", Prepare("a", inviter: null), flags);

    private Agent Second(Agent first, params string[] flags)
    {
        Agent second = Launch("b", Prepare("b", first), _setup == Setup.Plain ? [.. flags, $"-join={first.Gossip}"] : flags);
        Assert.All([first, second], agent => agent.AwaitStatuses("a=alive b=alive"));
        return second;
    }

    /// <returns>The address of the new node.</returns>
    private string Prepare(string name, Agent? inviter)
    {
        string address = NextAddress();
        if (_setup == Setup.Plain)
        {
            return address;
        }

        string[] flags = [$"-dir={PathOf(name + ".d")}", $"-node={name}", $"-bind={address}:{Agent.GossipPort}"];
        string[] open = _setup == Setup.OpenNames ? [.. _openNames.Select(one => $"-allow-unsigned={one}")] : [];
        Succeeded(Cli(inviter is null ? ["init", .. flags, .. open] : ["join", .. flags, Run(inviter, "invite").Trim()]));
        if (_setup is Setup.Signatures or Setup.OpenNames)
        {
            Write(Path.Combine(name + ".d", "signers.json"), $$$"""{"signers": {"*": ["{{{_signer}}}"]}}""");
        }

        return address;
    }

    private Agent Launch(string name, string address, string[] flags)
    {
        string[] files = _setup == Setup.Plain ? [] : [$"-config-dir={PathOf(name + ".d")}"];
        return Keep(new Agent(Binaries.Ours, name, address, [.. files, .. flags])).Started();
    }

    private static void Kill(Agent first, Agent second)
    {
        second.Process.Send(Signal.Kill);
        second.Process.WaitForExit();
        first.AwaitStatuses("a=alive b=failed");
    }

    private string Records(string filter, string file) =>
        $"-event-handler={filter}=echo \"$SERF_USER_EVENT$SERF_QUERY_NAME $(cat)\" >> {PathOf(file)}";

    /// <returns>All lines of the file.</returns>
    private string[] AwaitLine(string file, string line)
    {
        Eventually.True(
            $"{file} has {line}", Eventually.Patience, () => Recorded(file).Contains(line),
            () => $"{string.Join('\n', Recorded(file))}\n{DescribeAll()}");
        return Recorded(file);
    }

    /// <returns>The lines with the answers, sorted.</returns>
    private string[] Query(Agent agent, params string[] arguments) =>
    [
        .. Run(agent, "query", ["-timeout=30s", .. arguments]).Split('\n')
            .Where(line => line.StartsWith("Response from ", StringComparison.Ordinal)).Order(),
    ];

    private string Run(Agent agent, string command, params string[] arguments) =>
        Succeeded(Cli([command, $"-rpc-addr={agent.Rpc}", .. arguments]));

    private CliResult Cli(params string[] arguments) => CliResult.Of(Binaries.Ours, _variables, arguments);

    private string Succeeded(CliResult result)
    {
        Assert.True(result.ExitCode == 0, $"{result}\n{DescribeAll()}");
        return result.Output;
    }
}
