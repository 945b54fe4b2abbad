using System;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Cluster.Rpc;
using Serf.Formats.Json;
using Serf.Hosts;
using Serf.Net.Connections;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Dashboard.Cli;

/// <summary><c>serf dashboard</c>: prints the address of the dashboard, with the token of the HTTP port.</summary>
internal sealed class DashboardCommand(FlagSet flags) : ClientCommand(flags)
{
    private const string Loopback = "127.0.0.1";

    // For a tunnel to a socket file, which has no port.
    private const ushort UsualPort = 7374;

    private readonly Flag<string> _format = flags.AddText("format", "text");

    public static CommandEntry Entry =>
        new("dashboard", "Print an address that signs a browser in", static flags => new DashboardCommand(flags));

    public override string Help => $$"""
        Usage: serf dashboard [options]

          Prints an address that opens the agent's dashboard, and signs the browser in.
          It contains the token of the HTTP port, so keep it secret. Through ssh, also
          prints the command for a tunnel to that port.

        Options:

          -format=text|json         Output format. Default: text.
        {{ConnectionHelp}}

        Examples:

          Open the dashboard of a server from your workstation:

          $ ssh -fN -L 7374:127.0.0.1:7374 web1
          $ serf dashboard -rpc-addr=ssh://web1

          Print only the token, for a program:

          $ serf dashboard -format=json | jq -r .token
        """;

    protected override bool FailsOnStderr => true;

    protected override bool FailsWithoutOutput => true;

    protected override int Run(CliContext context)
    {
        bool isJson = IsJson(_format);
        using RpcClient client = Connect(context, "Error querying agent: ");
        DashboardReply reply = Ask(client);
        if (reply is { Address.Length: 0, NeedsRestart: true })
        {
            throw new CommandException("Error: the agent has no HTTP port yet, because its setting http_addr takes "
                + "effect at the next start. Restart the agent");
        }

        if (reply.Address.Length == 0)
        {
            throw new CommandException("Error: the agent has no HTTP port. Turn it on with 'serf init "
                + "-http-addr=127.0.0.1:7374' on its host, or with the same flag of 'serf agent'");
        }

        string token = reply.Token.Length > 0 ? reply.Token : Token(context).Trim();

        // A browser sends the part after # to no server, so no proxy logs it.
        string address = $"http://{PlaceFor(reply.Address, client, context)}/#token={Uri.EscapeDataString(token)}";
        using JsonWriter json = new(isIndented: true);
        json.BeginObject().Text("url"u8, address).Text("token"u8, token).EndObject();
        context.Output.Write((isJson ? json.ToString() : VisibleText.Of(address)) + "\n");
        return 0;
    }

    private static DashboardReply Ask(RpcClient client)
    {
        try
        {
            return client.Dashboard();
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            throw new RpcClientException("this command needs an agent of Serf.Native 2.0 or later");
        }
    }

    private static string Joined(string host, ushort port) =>
        host.Contains(':') ? $"[{host}]:{port}" : $"{host}:{port}";

    private static void NameTunnel(SshAddress ssh, ushort port, string target, CliContext context)
    {
        string login = ssh.User.Length > 0 ? $"{ssh.User}@{ssh.Host}" : ssh.Host;
        string options = ssh.Port.Length > 0 ? $"-fN -p {ssh.Port}" : "-fN";
        string command = $"ssh {options} -L {ShellWord.Of($"{port}:{target}")} {ShellWord.Of(login)}";
        context.Error.Write($"The address needs this tunnel: {VisibleText.Of(command)}\n");
    }

    /// <param name="listened">The setting <c>http_addr</c>.</param>
    /// <returns>The host and the port at which a browser on this machine finds the page.</returns>
    private string PlaceFor(string listened, RpcClient client, CliContext context)
    {
        if (UnixEndPoint.HasScheme(listened))
        {
            string path = UnixEndPoint.WithoutScheme(listened);
            if (client.Ssh is null)
            {
                context.Error.Write($"The address needs a proxy or a tunnel to {VisibleText.Of(path)}\n");
            }
            else
            {
                NameTunnel(new(GivenAddress(context)!), UsualPort, path, context);
            }

            return Joined(Loopback, UsualPort);
        }

        _ = HostPort.Read(listened, out string host, out ushort port);
        bool isOnAllAddresses = host is "" or "0.0.0.0" or "::";

        // The port has no TLS, so the token takes the same way as this command.
        if (client.Ssh is not null)
        {
            NameTunnel(new(GivenAddress(context)!), port, Joined(isOnAllAddresses ? Loopback : host, port), context);
            return Joined(Loopback, port);
        }

        return Joined(isOnAllAddresses ? HostOfAgent(context) : host, port);
    }

    private string HostOfAgent(CliContext context) =>
        GivenAddress(context) is { } address && !UnixEndPoint.HasScheme(address)
        && HostPort.Read(address, out string host, out _) is null && host is not ("" or "0.0.0.0" or "::")
            ? host
            : Loopback;
}
