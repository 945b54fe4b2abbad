using System;
using System.Collections.Generic;
using System.IO;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Deploys.Cli.Rollouts;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;
using Serf.Setup.Formats;

namespace Serf.Cli;

/// <summary>A command's streams and environment. Tests replace them to run commands in-process.</summary>
internal sealed record CliContext
{
    public Stream Input { get; init; } = Stream.Null;

    /// <summary>The descriptor behind <see cref="Input"/>; negative if there is none.</summary>
    public int InputDescriptor { get; init; } = -1;

    public required TextWriter Output { get; init; }

    public required TextWriter Error { get; init; }

    /// <summary>Whether stdout is a terminal, which interprets control characters.</summary>
    public bool IsTerminal { get; init; }

    /// <summary>Whether stderr is a terminal, so that a person reads it.</summary>
    public bool IsErrorTerminal { get; init; }

    /// <summary>Returns the value of an environment variable, or null.</summary>
    public required Func<string, string?> Environment { get; init; }

    /// <summary>Takes a key or a token of the command line out of the process list.</summary>
    public Action<string> HideArgument { get; init; } = static _ => { };

    /// <summary>Returns whether the command logs in through ssh.</summary>
    public Func<bool> UsesSsh { get; set; } = static () => false;

    /// <summary>Returns the <c>IdentityAgent</c> of the command's login through ssh, if it has one.</summary>
    public Func<string?> IdentityAgent { get; set; } = static () => null;

    /// <summary>Whether stderr goes to another place than stdout; null if the system does not tell.</summary>
    public bool? IsErrorApart { get; init; } = false;

    /// <summary>The short view of a deploy in a terminal; null if the command prints a full log.</summary>
    public RolloutScreen? Screen { get; set; }

    /// <summary>The command has read a private key, so no ssh agent signs for it.</summary>
    public bool SignsWithFile { get; set; }

    /// <summary>Prints to stderr what a log needs, and a <see cref="Screen"/> leaves out.</summary>
    public void Log(string text) => Error.Write(Screen is null ? text : "");

    /// <summary>Prints a fatal error: to stdout, as HashiCorp Serf does, and to stderr if that is elsewhere.</summary>
    public void Fail(string text)
    {
        if (IsErrorApart is null)
        {
            // A copy could appear in the same place.
            Error.Write(text);
            return;
        }

        Output.Write(text);
        CopyToError(text);
    }

    /// <summary>Reports a write to stdout that has failed, for example on a full disk.</summary>
    /// <returns>1 after such a write, or else the given exit code.</returns>
    public int ConfirmOutput(int status)
    {
        try
        {
            Output.Flush();
            return status;
        }
        catch (IOException exception)
        {
            Error.Write($"Error writing the output: {exception.Message}\n");
            return 1;
        }
    }

    /// <summary>Repeats a fatal error that is on stdout, which may be a file that nobody reads.</summary>
    public void CopyToError(string text)
    {
        if (IsErrorApart is true)
        {
            Error.Write(text);
        }
    }
}

/// <summary>Ends a command with exit code 1 and prints a message.</summary>
/// <param name="isUsage">Prints the usage and the message to stderr, instead of only the message.</param>
internal sealed class CommandException(string text, bool isUsage = false) : Exception(text)
{
    public bool IsUsage { get; } = isUsage;

    /// <summary>The hint that follows the message; null for none.</summary>
    public string? NextStep { get; init; }
}

/// <summary>A command of the program. It reads its flags and then runs.</summary>
/// <param name="flags">All flags that the command accepts. Each command adds its own.</param>
internal abstract class Command(FlagSet flags)
{
    private const string StoreAdvice =
        "the agent's event store is off, or its log says why it has none. Start it with -event-store=DIR";

    /// <summary>The help text, without a final newline.</summary>
    public abstract string Help { get; }

    public FlagSet Flags => flags;

    /// <summary>
    /// The prefix for the message of an uncaught <see cref="SerfException"/> or
    /// <see cref="RpcClientException"/>.
    /// </summary>
    protected string Failure { get; set; } = "";

    /// <summary>The command line after the name of the command.</summary>
    protected string[] Words { get; private set; } = [];

    /// <summary>The arguments are the command line of another program, which has its own flags.</summary>
    public virtual bool TakesProgram => false;

    /// <summary>The arguments are a name and a payload, which may look like a flag.</summary>
    public virtual bool TakesPayload => false;

    /// <summary>What errors call the first argument, such as "the name". Null if the command takes none.</summary>
    protected virtual string? FirstArgument => null;

    /// <summary>A word that the command does not expect may be a secret, so no error shows it.</summary>
    protected virtual bool HidesStrayWord => false;

    /// <summary>The command compares its arguments with the name of the agent's node. Read after the flags.</summary>
    protected virtual bool MayNameOwnNode => false;

    // The help begins with "Usage: serf NAME".
    private string Name => Help.Split([' ', '\n'], 4)[2];

    /// <summary>Errors go only to stderr (docs/protocol/commands.md#errors). Read after the flags.</summary>
    protected virtual bool FailsOnStderr => false;

    /// <summary>People save the output, so its loss is a failure. HashiCorp Serf's commands ignore that.</summary>
    protected virtual bool FailsWithoutOutput => false;

    /// <summary>Override this method to parse the arguments differently.</summary>
    /// <returns>The exit code.</returns>
    public virtual int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        Words = [.. arguments];
        string? error = Flags.Parse(arguments);
        Flags.Secrets.ForEach(context.HideArgument);
        if (error is null && FindStrayWord() is { } stray)
        {
            // The help would push the correction off the screen.
            context.Error.Write($"Error: {VisibleText.Of(MisplacedTokens.Hide(stray), hasLines: true)}\n");
            return 1;
        }

        Action<string> fail = FailsOnStderr ? context.Error.Write : context.Fail;
        try
        {
            int status = error is not null ? throw Misuse(error) : Run(context);
            return FailsWithoutOutput ? context.ConfirmOutput(status) : status;
        }
        catch (CommandException failure) when (failure.IsUsage)
        {
            return FlagSet.Reject(MisplacedTokens.Hide(failure.Message), Help, context, isOfFlag: error is not null);
        }
        catch (CommandException failure)
        {
            fail(MisplacedTokens.Hide(failure.Message) + "\n");
            WriteNextStep(context, failure.NextStep);
            Hint.UnlistedKey(context, [failure.Message]);
            Hint.LargeEvent(context, failure.Message);
        }
        catch (Exception exception) when (exception is SerfException or RpcClientException)
        {
            fail(MisplacedTokens.Hide(Failure + exception.Message) + "\n");
            bool lacksStore = exception is RpcClientException { Kind: RpcErrorKind.NoEventStore };
            WriteNextStep(context, lacksStore ? StoreAdvice : NextStepOf(context, exception));
            Hint.UnlistedKey(context, [exception.Message]);
            Hint.LargeEvent(context, exception.Message);
        }

        return 1;
    }

    /// <returns>The exit code.</returns>
    /// <exception cref="CommandException">The command failed.</exception>
    protected virtual int Run(CliContext context) => 0;

    public static CommandException Misuse(string text) => new(text, isUsage: true);

    /// <summary>Whether the flag <c>-format</c> asks for JSON, not for text.</summary>
    /// <exception cref="CommandException">The format is neither JSON nor text.</exception>
    public static bool IsJson(Flag<string> format) => format.Value switch
    {
        "json" => true,
        "text" => false,
        _ => throw new CommandException($"Encoding error: Invalid output format \"{format.Value}\""),
    };

    /// <summary>Reads flags of the form <c>KEY=VALUE</c>. The value may contain an equals sign.</summary>
    internal static List<KeyValuePair<ByteString, ByteString>> ReadPairs(Flag<List<string>> flag) =>
        flag.Value.ConvertAll(text =>
        {
            string[] parts = text.Split('=', 2);
            return parts.Length == 2 && parts[0].Length > 0
                ? KeyValuePair.Create(ByteString.FromText(parts[0]), ByteString.FromText(parts[1]))
                : throw new CommandException("Error: Invalid tag: '" + text + "'");
        });

    // In a pipe, a failed connection prints exactly what HashiCorp Serf does.
    protected static string? NextStepOf(CliContext context, Exception exception) =>
        context.IsErrorTerminal ? (exception as RpcClientException)?.NextStep : null;

    protected static void WriteNextStep(CliContext context, string? text)
    {
        if (text is not null)
        {
            Hint.Write(context, text);
        }
    }

    private string? FindStrayWord()
    {
        StrayWords stray = new(Flags, Words);
        if (TakesProgram || MayNameOwnNode)
        {
            return stray.OfDash();
        }

        return FirstArgument is { } first
            ? stray.OfDash() ?? stray.OfDash(1) ?? stray.OfFlags(Name, first, TakesPayload)
            : stray.OfArguments(HidesStrayWord);
    }
}
