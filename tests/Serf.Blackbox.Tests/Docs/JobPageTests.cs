using System;
using System.IO;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Blackbox.Harness;
using Xunit;

namespace Serf.Blackbox.Docs;

/// <summary>Runs the samples of docs/jobs.md.</summary>
[Trait("Category", "Long")]
public sealed partial class JobPageTests : BlackboxTest
{
    private static readonly string _path = Path.Combine(Binaries.RepositoryRoot(), "docs", "jobs.md");

    private readonly string _text = File.ReadAllText(_path);

    public JobPageTests()
    {
        Require.Isolation("curl", "python3");
        Runbook page = new(_path);
        foreach (string name in page.Names)
        {
            Write(name, page[name]);
        }
    }

    [Fact]
    public void The_page_prints_what_it_says_with_the_worker_in_Python() => Follow(_text);

    [Fact]
    public void The_page_prints_what_it_says_with_the_worker_in_Node()
    {
        Require.Tool("node");
        File.Delete(PathOf("worker.py"));

        Follow(_text.Replace("python3 worker.py", "node worker.py").Replace("worker.py", "worker.mjs"));
    }

    [Fact]
    public void The_first_worker_runs_within_600_words()
    {
        string start = _text[.._text.IndexOf("For Node.js", StringComparison.Ordinal)];

        Assert.InRange(start.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries).Length, 1, 600);
    }

    [Fact]
    public void The_sender_warns_only_of_a_mistyped_queue()
    {
        using PageShell shell = StartWorker();

        string mistyped = Run(shell, Step("send.py").Replace("/mail", "/mial", StringComparison.Ordinal));

        Assert.Contains("has created the queue \"mial\"", mistyped, StringComparison.Ordinal);
        Assert.Empty(Run(shell, Step("send.py")));
    }

    [Theory]
    [InlineData("python3", "worker.py", "import threading; threading.Thread(target=threading.Event().wait).start()")]
    [InlineData("node", "worker.mjs", "setInterval(() => {}, 1000);")]
    public void A_worker_ends_with_its_stdin_despite_a_connection_pool(string program, string file, string pool)
    {
        Require.Tool(program);
        Write(file, $"{pool}\n{File.ReadAllText(PathOf(file))}");
        using PageShell shell = new(Folder);

        string output = Run(shell, $"echo '{{\"id\":\"7\",\"payload\":\"a@b\"}}' | timeout 20 {program} {file}");

        Assert.Contains("7 ok", output, StringComparison.Ordinal);
    }

    [Fact]
    public void A_stray_line_decides_not_even_the_first_job_of_the_sample()
    {
        using PageShell shell = StartWorker();
        Run(shell, """
            sed -i 's/^    job = .*/&; print("ok 200", flush=True); __import__("time").sleep(0.3)/' worker.py
            sed -i 's/worker.py/& # v2/' conf/mail.json
            serf reload
            """);

        Assert.Contains("not an address", Run(shell, "! serf event -wait mail nobody"), StringComparison.Ordinal);
    }

    [Fact]
    public void An_urgent_job_passes_a_backlog()
    {
        using PageShell shell = StartWorker();
        Run(shell, "sed -i 's/    job = .*/&; job[\"name\"] == \"mail\" and os.system(\"sleep 600\")/' worker.py; serf reload");
        Run(shell, "seq 20 | serf event -stdin mail");

        Assert.Contains("web1: ok", Run(shell, Step("conf/urgent.json")), StringComparison.Ordinal);
        Assert.Matches(@"(?m)^mail +(19|20) ", Run(shell, "serf queue"));
    }

    [Fact]
    public void Without_the_option_a_job_has_no_retry_and_the_table_mends_its_failure()
    {
        string[] commands = [.. TableCommand().Matches(_text).Select(match => match.Groups["command"].Value)];
        using PageShell shell = StartWorker();
        Run(shell, "sed -i 's/,retries:10,fatal:65//' conf/mail.json; serf reload");
        Run(shell, "! serf event -wait mail nobody");

        Assert.Matches(@"(?m)^mail +0 +0 +1 ", Run(shell, commands[0]));
        Assert.Matches("failed +1 .* not an address +nobody", Run(shell, commands[1]));
        Assert.StartsWith("Retried 1 job", Run(shell, commands[2]), StringComparison.Ordinal);
        Await(shell, commands[1], "not an address");
        Assert.StartsWith("Discarded 1 job", Run(shell, commands[3]), StringComparison.Ordinal);
    }

    [Fact]
    public void A_job_that_is_given_up_reaches_the_stream_and_is_listed_until_it_is_canceled()
    {
        const string Api = "http://127.0.0.1:7374/v1";
        using PageShell shell = StartWorker();
        shell.Run($"curl -sN -D headers '{Api}/events?type=done' > done.txt &");
        Await(shell, "cat headers", "200 OK");

        string id = Run(shell, "serf event -print-id mail nobody").Trim();

        Await(shell, $"grep {id} done.txt", "\"outcome\":\"failed\"");
        Assert.Contains(id, Run(shell, Step("state=failed")), StringComparison.Ordinal);
        Run(shell, $"curl -fsS -X POST {Api}/jobs/{id}/cancel");
        Assert.DoesNotContain(id, Run(shell, Step("state=failed")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_deploy_updates_the_worker_and_a_rollback_recovers_from_a_bad_one()
    {
        string install = File.ReadAllText(PathOf("install.sh"))
            .Replace("/srv/", $"{Folder}/srv/")
            .Replace("serf init", $"serf init -dir={Folder}/web1")
            .Replace("runuser -u nobody -- ", string.Empty);
        Write("install.sh", install);
        using PageShell shell = new(Folder);
        shell.Run("export SERF_SIGN=$PWD/me.key SERF_RPC_ADDR=unix://$PWD/web1/serf.sock");
        Run(shell, """
            serf init -dir=web1 -node=web1 -bind=127.0.0.1 -tag=role=web -signer="me:$(serf keygen -sign=me.key)"
            serf agent -config-dir=web1 > web1.log 2>&1 &
            serf wait
            sh deploy
            serf event -wait mail anna@example.com
            """);

        Run(shell, "sed -i 's/\"@\"/\"!\"/' worker.py; sed s/v1/v2/ deploy | sh");
        Run(shell, "! serf event -wait mail bob@example.com");
        Run(shell, "serf rollback mail; serf queue -retry-failed mail");
        Await(shell, "cat web1.log", "sending mail to bob@example.com");

        string output = Run(shell, "echo 'import missing' > worker.py; ! sed s/v1/v3/ deploy | sh");
        Assert.Contains("No module named 'missing'", output, StringComparison.Ordinal);
        Run(shell, "serf event -wait mail carol@example.com");
    }

    [Fact]
    public void A_web_hook_of_50_kB_is_retried_until_its_endpoint_takes_it()
    {
        Write("endpoint.py", """
            from http.server import BaseHTTPRequestHandler, HTTPServer

            statuses = [302, 503, 200]

            class Handler(BaseHTTPRequestHandler):
                def do_POST(self):
                    body = self.rfile.read(int(self.headers["Content-Length"]))
                    print(statuses[0], len(body), self.path, flush=True)
                    self.send_response(statuses.pop(0))
                    self.end_headers()

            server = HTTPServer(("127.0.0.1", 8081), Handler)
            print("listening", flush=True)
            server.serve_forever()
            """);
        using PageShell shell = StartWorker();
        shell.Run("python3 endpoint.py > requests 2> endpoint.log &");
        Await(shell, "cat requests", "listening");

        Run(shell, Step("conf/hooks.json")
            .Replace("10s-6h", "1s-2s")
            .Replace("'{\"order\": 17}'", "$(printf %050000d 17)"));

        Await(shell, "cat requests", "302 50001 /orders\n503 50001 /orders\n200 50001 /orders\n");
        Await(shell, "serf history -name=hooks", "web1: ok");
    }

    [Fact]
    public void A_moved_reminder_runs_once_and_can_then_not_be_cancelled()
    {
        using PageShell shell = StartWorker();
        shell.Run(Step("remind()"));

        Assert.Contains("\"success\":true", Run(shell, "remind '2s&wait=30s'"), StringComparison.Ordinal);
        Assert.Equal("1\n", Run(shell, "grep -c 'mail to erin' web1.log"));
        Assert.DoesNotContain("erin", Run(shell, "serf queue -list mail"), StringComparison.Ordinal);
        Assert.Contains("409", shell.Run(Step("remind()")), StringComparison.Ordinal);
    }

    [Fact]
    public void A_schedule_sends_one_job_however_many_call_it()
    {
        using PageShell shell = StartWorker();

        Run(shell, Step("serf once"));

        Assert.EndsWith("status 3\n", shell.Run(Step("serf once")), StringComparison.Ordinal);
        Await(shell, "grep -c 'mail to team' web1.log", "1\n");
    }

    [Fact]
    public void Only_a_batch_without_failures_has_a_notice()
    {
        using PageShell shell = StartWorker();

        Assert.EndsWith("status 1\n", shell.Run(Step("-stdin").Replace("gus@", "gus")), StringComparison.Ordinal);
        Assert.DoesNotContain("boss", Run(shell, "serf history -name=mail"), StringComparison.Ordinal);

        Run(shell, Step("-stdin"));
        Await(shell, "cat web1.log", "sending mail to boss@example.com");
    }

    [Fact]
    public void A_worker_gets_its_secret_and_the_metrics_do_not()
    {
        using PageShell shell = StartWorker();
        Run(shell, "sed -i 's/\"sending mail to\"/os.environ[\"SMTP_PASSWORD\"]/' worker.py");

        Run(shell, Step("mail.env") + "serf event -wait mail anna@example.com");

        Await(shell, "cat web1.log", "sesame anna@example.com");
        Assert.DoesNotContain("sesame", Run(shell, "curl -fsS 127.0.0.1:7374/metrics"), StringComparison.Ordinal);
    }

    private void Follow(string text)
    {
        const string AfterUpdate = "```sh\ngrep mailing web1.log\n```\n```text\nmailing to dave@example.com\n```\n";
        Walkthrough walkthrough = new(Write("jobs.md", text + AfterUpdate));

        Assert.True(walkthrough.StepCount >= 14, $"{walkthrough.StepCount} steps");
        walkthrough.Run(Folder);
    }

    /// <summary>Follows the page until its worker has done the first job.</summary>
    private PageShell StartWorker()
    {
        PageShell shell = new(Folder);
        Run(shell, Step("serf agent") + Step("conf/mail.json"));
        Run(shell, "serf event -wait -key=welcome-17 mail bob@example.com");
        return shell;
    }

    /// <returns>The first block of commands that contains the text.</returns>
    private string Step(string text) => _text.Split("```sh\n").Skip(1).Select(rest => rest.Split("```")[0])
        .First(block => block.Contains(text, StringComparison.Ordinal));

    /// <summary>Runs commands that must all succeed, and returns their output.</summary>
    private static string Run(PageShell shell, string commands)
    {
        string output = shell.Run($"(set -e\n{commands}\n)");
        Assert.DoesNotMatch(@"status \d+\n\z", output);
        return output;
    }

    private static void Await(PageShell shell, string command, string text)
    {
        string output = string.Empty;
        Eventually.True(
            $"{command} prints {text}",
            TimeSpan.FromSeconds(30),
            () => (output = shell.Run(command)).Contains(text, StringComparison.Ordinal),
            () => output);
    }

    [GeneratedRegex(@"\| `(?<command>serf queue[^`]*)` \|$", RegexOptions.Multiline)]
    private static partial Regex TableCommand();
}
