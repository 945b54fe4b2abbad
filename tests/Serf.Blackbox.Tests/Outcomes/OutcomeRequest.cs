using System;
using System.Collections.Generic;
using System.Globalization;
using System.Linq;
using System.Text;

namespace Serf.Blackbox.Outcomes;

public enum RequestKind
{
    Event,
    Rollout,
    Query,
    Job,
}

/// <summary>What an operator wants to have run. Its first command, resumes and retries all carry the same payload.</summary>
public sealed record OutcomeRequest(RequestKind Kind, string Payload)
{
    /// <summary>A timeout in seconds that a whole cluster keeps even on a busy machine.</summary>
    public const int LongTimeout = 30;

    /// <summary>For a rollout of <c>serf run</c>, the directory with the key and the handler; otherwise null.</summary>
    public string? CommandHome { get; init; }

    public string? Role { get; init; }

    public IReadOnlyList<string> Nodes { get; init; } = [];

    public string? Expect { get; init; }

    public string? Batch { get; init; }

    public int Failures { get; init; }

    public bool Coalesces { get; init; } = true;

    public int Timeout { get; init; } = LongTimeout;

    /// <summary>The input of a handler, as the ledger has it. The payload has one character for each byte.</summary>
    public string Input => Convert.ToHexStringLower(
        Encoding.Latin1.GetBytes(Payload.Length == 0 || Payload.EndsWith('\n') ? Payload : $"{Payload}\n"));

    /// <summary>The command for sh. The payload goes through printf, because .NET can pass only valid UTF-8.</summary>
    public string Script
    {
        get
        {
            List<string> words = CommandHome is not null
                ? [$"run -n -sign={CommandHome}/key -timeout={LongTimeout}s -expires={Timeout}s -tag='role=^(web|db)$'"]
                : [Kind == RequestKind.Query ? $"query -timeout={Timeout}s" : $"event -wait={Timeout}s"];
            words.AddRange(Role is null ? [] : [$"-tag='role=^{Role}$'"]);
            words.AddRange(Nodes.Select(node => $"-node={node}"));
            words.AddRange(Expect is null ? [] : [$"-expect={Expect}"]);
            words.AddRange(Batch is null ? [] : [$"-batch={Batch}"]);
            words.AddRange(Failures == 0 ? [] : [$"-failures={Failures}"]);
            if (CommandHome is not null)
            {
                return $"exec serf {string.Join(' ', words)} -- 'echo {Payload} | sh {CommandHome}/handler run'";
            }

            words.AddRange(Coalesces ? [] : ["-coalesce=false"]);
            string name = Kind switch { RequestKind.Query => "check", RequestKind.Job => "job", _ => "deploy" };
            string escaped = string.Concat(Payload.Select(
                letter => char.IsAsciiLetterOrDigit(letter) ? $"{letter}" : $"\\{Convert.ToString(letter, 8).PadLeft(3, '0')}"));
            return $"p=$(printf '{escaped}.'); exec serf {string.Join(' ', words)} -- {name} \"${{p%.}}\"";
        }
    }

    /// <summary>The row of the report.</summary>
    public string Label => Kind switch
    {
        RequestKind.Event => $"event -wait{(Role is not null ? " -tag" : Nodes.Count > 0 ? " -node" : "")}",
        RequestKind.Rollout => CommandHome is null ? "event -batch" : "run -batch",
        RequestKind.Query => "query -batch",
        _ => "job -wait",
    } + (Expect is null ? "" : Expect == "alive" ? " -expect=alive" : Expect.EndsWith('%') ? " -expect=N%" : " -expect=N");

    /// <param name="label">Makes the payload unique.</param>
    public static OutcomeRequest Draw(Random chance, OutcomeCluster cluster, RequestKind kind, string label)
    {
        string[] oddities = ["", "", " a  b", "\r\nzone=eu", "'\"$x`\\!*", "\u00ff\u00c3", "\u00ef\u00bb\u00bf\t\u001b[0m", "\n\n"];
        string payload = kind == RequestKind.Rollout && chance.Next(8) == 0 && cluster.RarePayloads.TryDequeue(out string? rare)
            ? rare
            : label + chance.Pick(oddities);
        OutcomeRequest request = new(kind, payload) { Coalesces = kind == RequestKind.Query || chance.Next(2) == 0 };
        if (kind == RequestKind.Job)
        {
            return request;
        }

        // All named nodes have handlers, so that every request can succeed.
        string first = chance.Pick([.. cluster.Machines.Where(machine => machine.HasHandlers)]).Name;
        string[] nodes =
        [
            .. cluster.Machines.Where(machine => (chance.Next(3) == 0 && machine.HasHandlers) || machine.Name == first)
                .Select(machine => machine.Name),
        ];
        request = chance.Next(6) switch
        {
            0 or 1 => request with { Role = "web" },
            2 => request with { Nodes = nodes },
            _ => request,
        };
        int count = cluster.Machines.Count(machine => machine.HasHandlers && request.Selects(machine));
        request = request with { Expect = chance.Pick([null, null, null, null, "alive", "alive", $"{chance.Next(count) + 1}", "60%"]) };
        return kind == RequestKind.Event
            ? request
            : request with { Batch = chance.Pick(["1", "2", "3", "34%", "50%"]), Failures = chance.Pick([0, 0, 1, 5]) };
    }

    /// <summary>Whether a number such as 3 or 50% is a percentage, and its value.</summary>
    public static (bool IsPercent, int Value) Amount(string text) =>
        (text.EndsWith('%'), int.Parse(text.TrimEnd('%'), CultureInfo.InvariantCulture));

    /// <summary>Tags count as they were before the first command.</summary>
    public bool Selects(OutcomeMachine machine) => (CommandHome is null || machine.HasHandlers)
        && (Role is null || machine.Role == Role) && (Nodes.Count == 0 || Nodes.Contains(machine.Name));
}
