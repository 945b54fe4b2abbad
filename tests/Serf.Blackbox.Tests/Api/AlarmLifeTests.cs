using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Serf.Blackbox.Deploys;
using Serf.Blackbox.Harness;
using Serf.Blackbox.Invites;
using Xunit;

namespace Serf.Blackbox.Api;

/// <summary>Each kind of alarm: cause it, see it in all views, do what it says, and see it end, also after restarts.</summary>
public sealed class AlarmLifeTests : DeployCluster
{
    private const string Failed = "serf_rollout_failed";
    private const string Aborted = "serf_rollout_aborted";
    private const string Missing = "serf_kept_missing";
    private const string JobFailed = "serf_once_last_failure_timestamp_seconds";
    private const string Repeat = "[Rr]epeat its command";

    private static readonly TimeSpan _interval = TimeSpan.FromMilliseconds(500);

    // An alarm about a version waits for a minute after a start.
    private static readonly TimeSpan _delay = TimeSpan.FromMinutes(1);

    private static readonly Dictionary<string, Row> _table = new()
    {
        ["a deploy fails, and is rolled back"] = new(t => t.FailDeploy(), "app v2 failed on web2", Failed, "serf rollback app"),
        ["a deploy fails, and is repeated"] = new(t => t.FailDeploy(), "app v2 failed on web2", Failed, Repeat),
        ["a sick server gets another role"] = new(t => t.FailAndUnselect(), "app v1 is missing on web1", Missing, Repeat),
        ["a first deploy fails"] = new(t => t.FailFirstDeploy(), "app v1 failed on web2", Failed, "serf kept -delete app"),
        ["a migration fails"] = new(t => t.FailMigration(), "app v2 failed", Aborted, "serf rollback app v1"),
        ["a rollback fails"] = new(t => t.FailRollback(), "app v1 is missing on web2", Missing, "serf rollback app v1"),
        ["a rollback leaves a server out"] = new(t => t.Strand(), "app v1 is missing on web2", Missing, "serf deploy app v1"),
        ["a catch-up fails"] = new(t => t.CatchUp("fail"), "app v2 is missing on web2", Missing, "serf deploy app v2", "exit status 1"),
        ["a catch-up hangs"] = new(t => t.CatchUp("hang"), "app v2 is missing on web2", Missing, "serf run -stop=.*"),
        ["a kept event fails, and is rolled back"] = new(t => t.FailEvent(), "app v2 failed on web2", Failed, "serf rollback app", "no room"),
        ["a kept event fails, and is repeated"] = new(t => t.FailEvent(), "app v2 failed on web2", Failed, Repeat),
        ["a kept event's catch-up fails"] = new(t => t.MissEvent(), "v2 is missing on web2", Missing, "serf rollback app v2", "exit status 1"),
        ["a server lacks the handler"] = new(t => t.LackHandler(), "v1 is missing on web2", Missing, "Add the handler on web2", "no handler"),
        ["a server lacks the signer"] = new(t => t.LackSigner(), "v1 is missing on web2", Missing, "Add the signer on web2", "does not list"),
        ["a server lacks the files"] = new(t => t.LackFiles(), "v1 is missing on web2", Missing, "deploy again: " + Repeat, "no live node has the files"),
        ["a command fails, and is dismissed"] = new(t => t.FailCommand(), "failed on web1, web2", Failed, "serf run .* true"),
        ["a command fails, and is repeated"] = new(t => t.FailCommand(), "failed on web1, web2", Failed, Repeat),
        ["a command is refused"] = new(t => t.RefuseCommand(), "has reached only 2 of 3 nodes", Aborted, Repeat, "db: "),
        ["a job fails, and is run by hand"] = new(t => t.FailJob(), "Job backup failed", JobFailed, "serf once .* COMMAND"),
        ["a job without a period fails"] = new(t => t.FailPlainJob(), "Job plain failed", JobFailed, "serf once .* COMMAND"),
        ["a job fails, and is removed"] = new(t => t.FailJob(), "Job backup failed", JobFailed, "serf once -forget backup"),
        ["a job dies with its server"] = new(t => t.KillJob(), "Job backup failed", JobFailed, "serf once .* COMMAND"),
    };

    private Machine _web1 = null!;
    private Machine _web2 = null!;
    private string[] _command = [];
    private Action? _mend;

    public static TheoryData<string> Kinds => [.. _table.Keys];

    [Theory]
    [MemberData(nameof(Kinds))]
    public void An_alarm_names_what_ends_it(string kind)
    {
        Row row = _table[kind];
        (_web1, _web2) = (Scraped("web1"), Scraped("web2"));
        row.Cause(this);
        Restart(_web1, _web2);

        string advice = AwaitAlarm(row);
        _mend?.Invoke();
        if (row.Advice.EndsWith(Repeat, StringComparison.Ordinal))
        {
            Machine.Succeed(Anna(_web1, _command));
        }

        foreach (Match command in Regex.Matches(advice.Replace("COMMAND", "true", StringComparison.Ordinal), "serf ([^&]*)"))
        {
            Machine.Succeed(Anna(_web1, command.Groups[1].Value.TrimEnd().Split(' ')));
        }

        AwaitCalm();
        Restart(_web2, _web1);
        Restart(_web1, _web2);
        AwaitCalm();
    }

    [Fact]
    public void A_passed_trial_is_called_so_also_after_a_restart_and_on_a_new_server()
    {
        (_web1, _web2) = (Scraped("web1"), Scraped("web2"));
        Ship(_web1, "v1");
        AssertEnds(0, "on trial", Try(_web1, "v2", "-node=web2"));
        AwaitMatch(_web2, 1, "v2 trial", "kept", "app");
        Restart(_web2, _web1);

        foreach (Machine server in (Machine[])[_web2, Server("lb")])
        {
            AwaitMatch(server, 1, "(?m)^app v2 is on trial on web2. Finish: serf deploy app v2 Undo: serf rollback app$", "kept");
            string top = AwaitMatch(server, 0, "\"kind\": \"trial\"", "top", "-format=json").Output;
            Assert.Null(JsonNode.Parse(top)!["stopped"]);
        }
    }

    [Fact]
    public void A_failed_check_of_the_installed_version_is_an_alarm_until_it_passes()
    {
        (_web1, _web2) = (Scraped("web1"), Scraped("web2"));
        Ship(_web1, "v1", Check, "-check-timeout=3s");
        Break("sick-web2-v1");

        Fail("deploy", "app", "v1");

        const string Remedy = "serf deploy -force app v1";
        AwaitAlarm(new(_ => { }, "app v1 failed on web2", Failed, Remedy));
        Assert.Contains(Remedy, _web1.Cli("top").Error, StringComparison.Ordinal);
        _mend!();
        Machine.Succeed(Anna(_web1, Remedy.Split(' ')[1..]));
        AwaitCalm();
    }

    [Fact]
    public void A_batch_whose_client_is_gone_is_an_alarm_before_its_check_times_out()
    {
        (_web1, _web2) = (Scraped("web1"), Scraped("web2"));
        Ship(_web1, "v1");
        Break("sick-web2-v2");
        SerfProcess client = BeginAs("anna", _web1, Words("v2", [Web, "-batch=1", Check, "-check-timeout=1h"]));
        AwaitRun("web2", "v2");
        Assert.Empty(AlarmsOn(_web2));

        client.Send(Signal.Kill);

        string advice = AwaitAlarm(new(_ => { }, "app v1 is missing on web2", Missing, "serf rollback app", "v2 has not passed"));
        Assert.DoesNotMatch(@"(?m)^serf_rollout_running\S* 1", Get(_web1, "/metrics") + Get(_web2, "/metrics"));
        Machine.Succeed(Anna(_web1, advice.Split(' ')[1..]));
        AwaitCalm();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void A_failure_that_has_changed_only_one_server_counts_while_its_rollout_selects_that(bool isDeploy)
    {
        // By its name, web2 has the first batch.
        (_web1, _web2) = (Scraped("web3"), Scraped("web2"));
        string[] Rollout(string version, string filter) => isDeploy ? Words(version, [filter]) : EventWords(version, filter);
        Array.ForEach<Machine>(isDeploy ? [] : [_web1, _web2], AddHandler);
        SetRole("db");
        Machine.Succeed(Anna(_web1, Rollout("v1", Web)));
        Break("fail-web2-v2");
        Fail(Rollout("v2", "-tag=role=web|db"));
        AwaitMatch(_web1, 0, "app v2 failed on web2", "top");

        SetRole("spare");

        AwaitCalm(keptExitCode: 1);
        Restart(_web2, _web1);
        AwaitCalm(keptExitCode: 1);
    }

    private static string[] EventWords(string version, string filter = Web) => ["event", "-keep", "-batch=1", filter, "app", version];

    private static string Get(Machine server, string path)
    {
        using HttpPort port = server.SignIn();
        return port.Get(path).Body;
    }

    private static JsonArray AlarmsOn(Machine server) => JsonNode.Parse(Get(server, "/v1/alarms"))!["alarms"]!.AsArray();

    /// <summary>The series of both servers that raise an alert.</summary>
    private string Alerts() => string.Join('\n', Regex.Matches(
        Get(_web1, "/metrics") + Get(_web2, "/metrics"),
        $@"(?m)^({Failed}|{Aborted}|{Missing}|{JobFailed}|serf_rollout_missed)\S* [^0].*"));

    private string Describe() => $"{AlarmsOn(_web1)}\n{AlarmsOn(_web2)}\n{Alerts()}";

    /// <returns>The part of its remedy that the row follows.</returns>
    private string AwaitAlarm(Row row)
    {
        JsonNode? alarm = null;
        bool Shows(Machine server) => (alarm = AlarmsOn(server).FirstOrDefault(
            one => Regex.IsMatch($"{one!["text"]}", row.Text) && Regex.IsMatch($"{one["remedy"]}", row.Advice)
                && $"{one["reason"]} {one["remedy"]}".Contains(row.Reason, StringComparison.Ordinal))) is not null;
        Eventually.True(
            $"both servers show {row}", _delay + Patience,
            () => Shows(_web2) && Shows(_web1) && Alerts().Contains(row.Metric, StringComparison.Ordinal), Describe, _interval);
        AwaitMatch(_web1, 0, row.Text, "top");
        if ($"{alarm!["name"]}" == "app")
        {
            string Warnings() => _web1.Cli("kept").Error;
            Eventually.True("serf kept warns", Patience, () => Regex.IsMatch(Warnings(), row.Advice), Warnings, _interval);
        }

        return Regex.Match($"{alarm["remedy"]}", row.Advice).Value;
    }

    private void AwaitCalm(int keptExitCode = 0)
    {
        AwaitMatch(_web1, keptExitCode, @"(?s)\A(?!.*(failed|missing))", "kept");
        Eventually.True(
            "no alarm and no alert is left", Patience,
            () => AlarmsOn(_web1).Count + AlarmsOn(_web2).Count + Alerts().Length == 0, Describe, _interval);
    }

    private Machine Scraped(string name)
    {
        Machine server = Prepare(name, Web);
        Machine.Succeed(server.Init(HttpPort.Flag(server.Address)));
        return Boot(server);
    }

    private void Restart(Machine server, Machine observer)
    {
        ShutDown(server, observer);
        Boot(server).Run("wait", $"-name={observer.Name}");
    }

    private void Break(string file)
    {
        string path = Write(file, "");
        _mend = () => File.Delete(path);
    }

    private void Fail(params string[] command)
    {
        _command = command;
        Assert.Equal(1, Anna(_web1, command).ExitCode);
    }

    private void FailFirstDeploy()
    {
        Break("fail-web2-v1");
        Fail(Words("v1", [Web]));
    }

    private void FailDeploy()
    {
        Ship(_web1, "v1");
        Break("fail-web2-v2");
        Fail(Words("v2", [Web, "-batch=2"]));
    }

    private void FailAndUnselect()
    {
        FailDeploy();
        _web2.Run("tags", "-set=role=spare");
    }

    private void FailMigration()
    {
        Ship(_web1, "v1");
        Fail(Words("v2", [Web, "-before=false"]));
    }

    private void FailRollback()
    {
        FailDeploy();
        Break("fail-web2-v1");
        Fail("rollback", "app");
    }

    private void Strand()
    {
        SetRole("db");
        Ship(_web1, "v1");
        Machine.Succeed(Anna(_web1, Words("v2", ["-tag=role=web|db"])));
        Fail("rollback", "app");
    }

    // A run that hangs goes on after the cause is mended, so only the remedy ends it.
    private void CatchUp(string fault)
    {
        Ship(_web1, "v1");
        ShutDown(_web2, _web1);
        string script = $"cd {Folder}; [ ! -e hang ] || sleep 600; [ ! -e fail ]";
        Machine.Succeed(Anna(_web1, "deploy", "app", "v2", "--", script));
        Break(fault);
        Boot(_web2);
    }

    private void SetRole(string role)
    {
        _web2.Run("tags", $"-set=role={role}");
        _web1.Run("wait", "-name=web2", $"-tag=role={role}");
    }

    private void Configure(Machine server, string flag)
    {
        Machine.Succeed(server.Init(flag));
        Restart(server, server == _web1 ? _web2 : _web1);
    }

    private void AddHandler(Machine server)
    {
        string script = Write("handler.sh", $"[ ! -e {Folder}/fail-$SERF_SELF_NAME-$(cat) ] || ! echo no room");
        Configure(server, $"-add-handler=user:app=sh {script}");
    }

    private void KeepEvent()
    {
        AddHandler(_web1);
        AddHandler(_web2);
        Machine.Succeed(Anna(_web1, EventWords("v1")));
        Break("fail-web2-v2");
    }

    private void FailEvent()
    {
        KeepEvent();
        Fail(EventWords("v2"));
    }

    private void MissEvent()
    {
        KeepEvent();
        ShutDown(_web2, _web1);
        Machine.Succeed(Anna(_web1, EventWords("v2")));
        Boot(_web2);
    }

    private void LackHandler()
    {
        AddHandler(_web1);
        SetRole("spare");
        Machine.Succeed(Anna(_web1, EventWords("v1")));
        SetRole("web");
        _mend = () => AddHandler(_web2);
    }

    private void LackSigner()
    {
        Configure(_web2, "-remove-signer=anna");
        SetRole("spare");
        Ship(_web1, "v1");
        SetRole("web");
        _mend = () => Configure(_web2, $"-signer=anna:{AnnasKey}");
    }

    private void LackFiles()
    {
        Machine db = Server("db", "-tag=role=db");
        _command = Words("v1", ["-tag=role=db"]);
        Machine.Succeed(Anna(db, _command));
        db.Run("leave");
        db.Process.WaitForExit(Patience);
        SetRole("db");
    }

    private void FailCommand()
    {
        Break("fault");
        Fail("run", "-batch=2", $"[ ! -e {PathOf("fault")} ]");
    }

    private void RefuseCommand()
    {
        Machine db = Server("db", "-no-signers", Web);
        Fail("run", "-batch=3", Web, "true");
        _mend = () =>
        {
            db.Run("tags", "-set=role=db");
            _web1.Run("wait", "-tag=role=db");
        };
    }

    private void FailJob() => Assert.Equal(2, _web2.Cli("once", "-daily=02:30", "backup", "--", "false").ExitCode);

    private void FailPlainJob() => Assert.Equal(2, _web2.Cli("once", "plain", "--", "false").ExitCode);

    private void KillJob()
    {
        string script = "echo begun; while kill -0 $PPID; do sleep 0.1; done";
        SerfProcess job = BeginAs("anna", _web2, "once", "-daily=02:30", "backup", "--", "sh", "-c", script);
        job.WaitForOutput("begun");

        // The command does not wait for this file, and the only other node that knows of the run restarts too.
        Eventually.True("web2 has stored the run", Patience, () => File.Exists(Path.Combine(_web2.Folder, "events/once-runs")));
        _web2.Process.Send(Signal.Kill);
        _web2.Process.WaitForExit(Patience);
        job.Send(Signal.Kill);
        Boot(_web2);
    }

    /// <param name="Text">A pattern for the alarm's text.</param>
    /// <param name="Advice">A pattern for the part of its remedy that the test follows.</param>
    /// <param name="Reason">The alarm must name it.</param>
    private sealed record Row(Action<AlarmLifeTests> Cause, string Text, string Metric, string Advice, string Reason = "");
}
