using System;
using System.Collections.Generic;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Results;
using Serf.Cli.Signing;
using Serf.Cluster;
using Serf.Cluster.Results;

namespace Serf.Cli.Events;

/// <summary>The arguments and the flags of a plain <c>serf event</c>, and their conflicts.</summary>
internal sealed class EventFlags(FlagSet flags)
{
    public Flag<bool> Coalesce { get; } = flags.AddBool("coalesce", true);

    public Flag<TimeSpan> Expires { get; } = flags.AddDuration("expires");

    public Flag<string> Wait { get; } = flags.AddOptionalText("wait");

    public Flag<bool> Follow { get; } = flags.AddBool("follow");

    public Flag<string> Expect { get; } = flags.AddText("expect");

    public Flag<bool> PrintsId { get; } = flags.AddBool("print-id");

    public Flag<string> Retry { get; } = flags.AddText("retry");

    public Flag<string> Format { get; } = flags.AddText("format", "text");

    public Flag<bool> Stdin { get; } = flags.AddBool("stdin");

    public Flag<bool> EndsWithNul { get; } = flags.AddBool("0");

    public TargetFlags Filters { get; } = new(flags);

    public Flag<List<string>> Files { get; } = flags.AddList("file");

    public SignFlag Sign { get; } = new(flags);

    public RepairFlags Repair { get; } = new(flags);

    public string Name { get; private set; } = "";

    public string? Payload { get; private set; }

    public bool HasSeparator => flags.HasSeparator;

    public bool IsJson { get; private set; }

    public TimeSpan Timeout { get; private set; }

    /// <summary>The nodes that the flags select. Each step that prepares the event adds to it.</summary>
    public EventTarget Target { get => field!; set; }

    /// <summary>The value of <c>-expect</c>; null for none.</summary>
    public Expectation? Expectation { get; set; }

    /// <summary>An extension sends the event to a few nodes at a time.</summary>
    public bool IsBatched { get; set; }

    /// <summary>An extension prints what would be sent.</summary>
    public bool IsDryRun { get; set; }

    /// <summary>An extension decides whether the event is signed.</summary>
    public bool LeavesKeyClosed { get; set; }

    /// <summary>An extension has the handlers start this much later.</summary>
    public TimeSpan StartsAfter { get; set; }

    /// <summary>The command waits for the handlers of one event.</summary>
    public bool Waits => !Stdin.Value && (Retry.IsSet || IsBatched || Wait.IsSet || Follow.Value);

    /// <exception cref="CommandException">An argument or a value is invalid.</exception>
    public void Read(CliContext context)
    {
        ReadArguments();
        WarnOfFlagAsPayload(context);
        IsJson = Command.IsJson(Format);
        if (Expires.Value < TimeSpan.Zero)
        {
            throw Command.Misuse("-expires must not be negative.");
        }

        Expectation = ExpectFlag.Parse(Expect);
        Timeout = ClientCommand.TimeoutOf(Wait);
        Target = Filters.Read();
    }

    /// <param name="words">The command line after the name of the command.</param>
    /// <exception cref="CommandException">The flags conflict.</exception>
    public void Check(CliContext context, string[] words)
    {
        if (Stdin.Value)
        {
            CheckStdin(context, words);
        }
        else if (EndsWithNul.Value)
        {
            throw Command.Misuse("-0 needs -stdin.");
        }

        if (Retry.IsSet && (IsBatched || !Target.IsEverybody || Files.IsSet))
        {
            throw Command.Misuse("-retry cannot be used with -node, -tag, -file or -batch.");
        }

        if (IsDryRun && (Retry.IsSet || PrintsId.Value))
        {
            throw Command.Misuse("-dry-run cannot be used with -retry or -print-id.");
        }

        if (PrintsId.Value && Waits)
        {
            throw Command.Misuse("-print-id cannot be used with -wait, -retry or -batch, which print the ID anyway.");
        }
    }

    private void ReadArguments()
    {
        switch (flags.Arguments)
        {
            case [] when Retry.IsSet || Repair.IsOfOneEvent:
                break;
            case [_, ..] when Repair.IsOfOneEvent:
                throw Command.Misuse("-cancel cannot be used with an event name.");
            case [_, ..] when Retry.IsSet:
                throw Command.Misuse("-retry cannot be used with an event name.");
            case []:
                throw Command.Misuse("An event name must be specified.");
            case [string name]:
                Name = name;
                break;
            case [string name, string payload]:
                (Name, Payload) = (name, payload);
                break;
            case [string name, "--", ['-', ..] payload] when !flags.HasSeparator:
                (Name, Payload) = (name, payload);
                break;
            default:
                const string TooMany = "Too many command line arguments. Only a name and payload must be specified.";
                throw Command.Misuse(flags.Arguments is [string first, "--", ..] && !flags.HasSeparator
                    ? $"{TooMany}\nTo select a node, write -node={ShellWord.Of(first)} before the event's name."
                    : TooMany);
        }
    }

    private void WarnOfFlagAsPayload(CliContext context)
    {
        if (Payload is ['-', '-', _, ..] or ['-', >= 'a' and <= 'z', _, ..]
            && !flags.HasSeparator && !flags.Arguments.Contains("--"))
        {
            Hint.Write(context, "the word after the event's name is sent as its payload; put flags before the name");
        }
    }

    private void CheckStdin(CliContext context, string[] words)
    {
        (bool IsGiven, string Name)[] conflicts =
        [
            (Payload is not null, "a payload"),
            (Coalesce is { IsSet: true, Value: true }, "-coalesce=true"),
            (Follow.Value, "-follow"),
            (Expect.IsSet, "-expect"),
            (Retry.IsSet, "-retry"),
            (IsBatched, "-batch"),
            (Files.IsSet, "-file"),
            (IsDryRun, "-dry-run"),
            (PrintsId.Value, "-print-id"),
        ];
        foreach ((bool isGiven, string name) in conflicts)
        {
            if (isGiven)
            {
                throw Command.Misuse("-stdin cannot be used with " + name + ".");
            }
        }

        _ = SecretText.TakesStdin(context, words.AsSpan(..^flags.Arguments.Length), sendsAll: true);
    }
}
