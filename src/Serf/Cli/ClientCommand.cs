using System;
using System.IO;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cli.Platform;
using Serf.Formats.Text;
using Serf.Primitives.Text;

namespace Serf.Cli;

/// <summary>A command that talks to a running agent; see docs/commands.md#for-all-commands.</summary>
internal abstract class ClientCommand(FlagSet flags) : Command(flags)
{
    /// <summary>The help text for the connection flags and their environment variables.</summary>
    public const string ConnectionHelp = """
          -rpc-addr=ADDRESS         Agent address: HOST:PORT, unix:///PATH or
                                    ssh://[USER@]HOST[:PORT][/SOCKET].
                                    Default: $SERF_RPC_ADDR, the socket of
                                    "serf init", or 127.0.0.1:7373.
          -rpc-auth=TOKEN           RPC token. Default: $SERF_RPC_AUTH.
          -rpc-auth-file=PATH       RPC token file. Default: $SERF_RPC_AUTH_FILE.
        """;

    private const string DefaultPort = "127.0.0.1:7373";

    /// <summary>The pause between two calls of <see cref="AgentPoll{TResponse}.Poll"/>.</summary>
    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>A polled agent that does not respond within this time is considered hung.</summary>
    protected static readonly TimeSpan PollTimeout = TimeSpan.FromSeconds(5);

    private readonly Flag<string> _address = flags.AddText("rpc-addr", DefaultPort);
    private readonly Flag<string> _token = flags.AddSecret("rpc-auth");
    private readonly Flag<string> _tokenFile = flags.AddText("rpc-auth-file");

    // Some commands connect many times. They warn of the token file once.
    private bool _hasReadFile;
    private AgentSearch? _search;
    private SshDialer? _ssh;
    private string? _identityAgent;
    private RpcClient? _shared;

    /// <summary>The agent's address that other flags of the command imply; null for none.</summary>
    protected virtual string? DefaultAddress => null;

    /// <summary>Whether <c>ssh</c> may ask the user questions.</summary>
    protected virtual bool MayPrompt => true;

    /// <summary>The only argument may be the name of a node; see <see cref="RequireOwnNode"/>.</summary>
    protected bool HasNodeArgument => Flags.Arguments is [[not '-', ..] word] && word.Trim().Length > 0
        && !word.Contains('=', StringComparison.Ordinal) && word is not ("true" or "false")
        && SecretMask.Text(word) == word;

    /// <summary>The given flags that another command needs to reach the same agent, except for a token.</summary>
    protected string[] ConnectionWords =>
    [
        .. _address.IsSet ? ["-rpc-addr=" + _address.Value] : Array.Empty<string>(),
        .. _tokenFile.IsSet ? ["-rpc-auth-file=" + _tokenFile.Value] : Array.Empty<string>(),
    ];

    /// <summary>The agent's address in the environment; null for none.</summary>
    public static string? AddressVariable(CliContext context) => Array.Find(
        [
            VariableText.Unwrap(context.Environment("SERF_RPC_ADDR") ?? ""),
            VariableText.Unwrap(context.Environment("SERF_AGENT_RPC_ADDR") ?? ""),
        ],
        static given => given.Length > 0);

    public static AgentSearch NewSearch(CliContext context) => AgentSearch.Of(context, DefaultPort);

    public override int Run(ReadOnlySpan<string> arguments, CliContext context)
    {
        context.UsesSsh = () => UsesSsh(context);
        context.IdentityAgent = () => _identityAgent ??= FindIdentityAgent(context) ?? "";
        try
        {
            return base.Run(arguments, context);
        }
        finally
        {
            CloseSharedClient();
        }
    }

    /// <summary>For a command that changes the agent's own node, which the user may take for this machine.</summary>
    protected static void NameRemoteNode(CliContext context, RpcClient client)
    {
        if (client.Ssh is { } ssh)
        {
            context.Error.Write(VisibleText.Of($"Node {client.OwnName()}, through {ssh.Name}") + "\n");
        }
    }

    /// <summary>Whoever names another node does not mean this one. Its own name changes nothing.</summary>
    /// <param name="effect">What the command does to a node, such as "stop".</param>
    /// <param name="advice">Follows the advice to run the command on the other node.</param>
    /// <exception cref="CommandException">The argument is not the name of the agent's node.</exception>
    protected void RequireOwnNode(RpcClient client, string effect, string advice = "")
    {
        if (!HasNodeArgument)
        {
            return;
        }

        string? own = client.OwnName();
        if (own != Flags.Arguments[0])
        {
            // After "-rpc-auth= TOKEN", the word is a secret.
            string word = _token is { IsSet: true, Value: "" } ? "the node that it names" : Flags.Arguments[0];
            throw new CommandException(VisibleText.Of(
                $"Error: this command takes no name, and would {effect} {own ?? "this node"}, not {word}. Nothing was "
                + $"changed. Run it on that node{advice}"));
        }
    }

    /// <summary>The time of the flag <c>-wait</c>.</summary>
    public static TimeSpan TimeoutOf(Flag<string> wait) =>
        wait.Value.Length == 0 ? TimeSpan.FromMinutes(5)
        : GoDuration.TryParse(wait.Value, out TimeSpan timeout, out _) && timeout > TimeSpan.Zero ? timeout
        : throw new CommandException($"Invalid time for -wait: '{wait.Value}'. Example: -wait=10m");

    /// <summary>The one connection of a command with several steps. It stays open until the command ends.</summary>
    /// <param name="failure">The next <see cref="Command.Failure"/>.</param>
    protected RpcClient SharedClient(CliContext context, string failure)
    {
        _shared ??= Connect(context, failure);
        Failure = failure;
        return _shared;
    }

    /// <summary>Makes the next call of <see cref="SharedClient"/> connect again.</summary>
    protected void CloseSharedClient()
    {
        _shared?.Dispose();
        _shared = null;
    }

    /// <summary>Opens a new connection, which the caller disposes of. Through ssh, each one is a login.</summary>
    /// <param name="failure">The next <see cref="Command.Failure"/>.</param>
    /// <param name="responseTimeout">Null for the default.</param>
    protected RpcClient Connect(CliContext context, string failure, TimeSpan? responseTimeout = null)
    {
        Failure = "Error reading RPC token: ";
        string token = Token(context);
        Failure = "Error connecting to Serf agent: ";
        string? address = GivenAddress(context);
        if (address is { Length: > 0 } && !address.AsSpan().ContainsAny(':', '/')
            && SecretMask.PathOrToken(address) == address)
        {
            Hint.Write(context, "to connect through ssh, use the address ssh://" + VisibleText.Of(address));
        }

        RpcClient client = address is not null
            ? Dial(address)
            : (_search ??= NewSearch(context)).Connect(Dial, context.Error);
        Failure = failure;
        return client;

        RpcClient Dial(string place) => SshAddress.HasScheme(place)
            ? RpcClient.Connect((_ssh ??= new(new(place), context.Error, MayPrompt)).Connect(), token, responseTimeout)
            : RpcClient.Connect(place, token, responseTimeout);
    }

    protected bool UsesSsh(CliContext context) => SshAddress.HasScheme(GivenAddress(context) ?? "");

    protected string? GivenAddress(CliContext context) =>
        _address.IsSet ? _address.Value : DefaultAddress ?? AddressVariable(context);

    // A flag overrides the environment, and a token overrides a file.
    protected string Token(CliContext context)
    {
        if (_token.IsSet)
        {
            return _token.Value;
        }

        string token = _tokenFile.IsSet ? "" : context.Environment("SERF_RPC_AUTH") ?? "";
        string path = _tokenFile.IsSet ? _tokenFile.Value : context.Environment("SERF_RPC_AUTH_FILE") ?? "";
        if (token.Length == 0 && path.Length > 0)
        {
            token = SecretText.ReadFile("RPC token", path, _hasReadFile ? TextWriter.Null : context.Error);
            _hasReadFile = true;
        }

        return token;
    }

    private string? FindIdentityAgent(CliContext context)
    {
        try
        {
            return UsesSsh(context)
                ? new SshDialer(new(GivenAddress(context)!), context.Error, mayPrompt: false).IdentityAgent()
                : null;
        }
        catch (RpcClientException)
        {
            // The login reports a wrong address or a missing ssh.
            return null;
        }
    }
}
