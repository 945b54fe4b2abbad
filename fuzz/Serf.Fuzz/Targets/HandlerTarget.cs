using System;
using System.Collections.Generic;
using System.Linq;
using System.Text;
using Serf.Cluster.Handlers;
using Serf.Fuzz.Engine;
using Serf.Primitives;
using Serf.Primitives.Text;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A handler specification is accepted or refused with an error, like by a simple reference parser. An
/// accepted one gives a handler for each filter, all with the unchanged command.
/// </summary>
internal sealed class HandlerTarget : FuzzTarget
{
    private static readonly string[] _specifications =
    [
        "uptime", "*=a=b", "user:deploy=./d.sh x=y", "member-join,member-leave,query=x", "query:load=uptime", "=x",
        "user:,query:=", "member-failed,member-update,member-reap,user,*=", "bogus=x", "user,=x", "user:a:b,c=d",
        "user:\u00e9=\u00e9", "", "one:video,timeout:1h,retries:2,concurrency:3=x", "user,no-repeat=x", "timeout:=",
        "user,fatal:65=x", "user,fatal:422,auth-file:a=http://a/b",
    ];

    private static readonly string[] _words =
        ["*", "user", "query", "member-join", "member-leave", "member-failed", "member-update", "member-reap"];

    public override long AllocationPerByte => 4 * 1024;

    public override IEnumerable<byte[]> Seeds() =>
        _specifications.Select(Encoding.UTF8.GetBytes).Append([(byte)'u', (byte)'s', 0xFF, (byte)'=', 0xFE]);

    public override void Run(ReadOnlySpan<byte> input)
    {
        string specification = ByteText.FromBytes(input);
        int equals = specification.IndexOf('=', StringComparison.Ordinal);
        string[] filters = equals < 1 ? ["*"] : specification[..equals].Split(',');
        if (filters.Any(IsExtension))
        {
            RunExtended(specification, command: specification[(equals + 1)..]);
            return;
        }

        bool isValid = filters.All(filter => _words.Contains(filter)
            || filter.StartsWith("user:", StringComparison.Ordinal)
            || filter.StartsWith("query:", StringComparison.Ordinal));
        IReadOnlyList<HandlerRule> handlers;
        try
        {
            handlers = HandlerRule.Parse(specification);
        }
        catch (SerfException exception) when (exception.Message.Contains("is no pattern", StringComparison.Ordinal))
        {
            FuzzException.Check(filters.Any(IsPattern), "refused as a pattern: " + exception.Message);
            return;
        }
        catch (SerfException exception)
        {
            FuzzException.Check(!isValid, "refused: " + exception.Message);
            FuzzException.Check(
                exception.Message.StartsWith("Invalid event script: Event '", StringComparison.Ordinal),
                "refused with other words: " + exception.Message);
            return;
        }

        FuzzException.Check(isValid, "taken");
        FuzzException.Check(handlers.Count == filters.Length, "another number of handlers than of filters");
        for (int index = 0; index < handlers.Count; index++)
        {
            // An empty name matches all names.
            string shown = handlers[index].Filter.ToString();
            string expected = filters[index] is "user:" or "query:" ? filters[index][..^1] : filters[index];
            FuzzException.Check(shown == expected, $"'{shown}' in place of '{expected}'");
            FuzzException.Check(handlers[index].Command == specification[(equals + 1)..], "another command");
        }
    }

    private static bool IsPattern(string filter) => filter.Contains(':') && filter.EndsWith('*');

    // The reference parser knows only the words of HashiCorp Serf.
    private static bool IsExtension(string word) =>
        word.Split(':')[0] is "one" or "no-repeat" or "timeout" or "retries" or "concurrency" or "prefetch" or "fatal"
            or "backoff" or "auth-file";

    private static void RunExtended(string specification, string command)
    {
        try
        {
            IReadOnlyList<HandlerRule> handlers = HandlerRule.Parse(specification);
            FuzzException.Check(handlers.Count > 0, "no handler");
            FuzzException.Check(handlers.All(handler => handler.Command == command), "another command");
        }
        catch (SerfException exception)
        {
            FuzzException.Check(
                exception.Message.StartsWith("Invalid event script: ", StringComparison.Ordinal),
                "refused with other words: " + exception.Message);
        }
    }
}
