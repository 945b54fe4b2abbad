using System;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Cluster.Rpc;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Rpc.Protocol;

namespace Serf.Cli.Commands;

/// <summary><c>serf reload</c>: makes the agent reread its configuration, and reports the result.</summary>
internal sealed class ReloadCommand(FlagSet flags) : ClientCommand(flags)
{
    private const int PartialStatus = 2;

    public override string Help => $$"""
        Usage: serf reload [options]

          Makes the agent reread its configuration, as SIGHUP does, and waits for the
          result. Exits with 0 if the whole configuration is in effect, with 1 if the
          reload failed, or with 2 if some settings were refused or need a restart.

          Each persistent handler gets a new process after its current event or job.

        Options:

        {{ConnectionHelp}}

        Examples:

          Apply a changed configuration:

          $ serf reload

          After you remove a signing key, see which keys are left:

          $ serf reload && serf info -format=json | jq .signers
        """;

    protected override int Run(CliContext context)
    {
        using RpcClient client = Connect(context, "Error reloading: ");
        NameRemoteNode(context, client);
        ReloadReply reply = Ask(client);
        foreach (ByteString warning in reply.Warnings)
        {
            context.Error.Write($"Warning: {VisibleText.Of(warning.ToString())}\n");
        }

        (int status, string text) = reply.Result switch
        {
            ReloadReply.Ok => (0, "Reload complete"),
            ReloadReply.Partial => (PartialStatus, "Reload incomplete. Everything is in effect, except:"),
            _ => (1, "Reload failed. The previous configuration stays in effect."),
        };
        Action<string> print = status == 0 ? context.Output.Write : context.Fail;
        print(text + "\n");
        foreach (ByteString error in reply.Errors)
        {
            print(VisibleText.Of(error.ToString(), hasLines: true) + "\n");
        }

        return status;
    }

    private static ReloadReply Ask(RpcClient client)
    {
        try
        {
            return client.Reload();
        }
        catch (RpcClientException exception) when (exception.Message == RpcNames.UnsupportedCommand)
        {
            throw new RpcClientException(
                "the agent does not support this command, because it is HashiCorp Serf or an older "
                + "Serf.Native. Send it SIGHUP instead, and read its log");
        }
        catch (RpcClientException exception) when (exception.IsAway)
        {
            throw new RpcClientException(exception.Message + ". The result is unknown; see serf info");
        }
    }
}
