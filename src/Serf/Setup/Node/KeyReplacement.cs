using Serf.Agent.Configuration;
using Serf.Agent.Keys;
using Serf.Cli;
using Serf.Cli.Client;
using Serf.Cli.Parsing;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Setup.Agent;
using Serf.Setup.Service;
using Serf.Wire.Crypto;

namespace Serf.Setup.Node;

/// <summary>The steps of <c>serf init -only-key</c> (<c>docs/security.md#shut-out-a-stolen-server</c>).</summary>
internal sealed class KeyReplacement(NodePlace place, CliContext context)
{
    public void Run()
    {
        ServiceManager? manager = place.HasUnit ? NodePlace.Manager(context) : null;
        if (context.Environment("SERF_SELF_NAME") is not null || manager is { IsInside: true })
        {
            throw new SerfException("the agent has started this command, so every member may have seen the key. Make "
                + "another key, and run this command over SSH. Nothing was changed");
        }

        Keyring keyring = ReadKey();
        using SetupFiles files = SetupFiles.OfNode(place);
        files.ThrowIfRetired();
        AgentOptions options = files.LoadAsAgent(context);
        Check(files, options, keyring);

        // A running agent would write its keys and its invites back, and any member can make it do so.
        if (manager is not null)
        {
            manager.Require("stop", "serf");
            context.Output.Write("Stopped the agent.\n");
        }

        if (Runs(options))
        {
            throw new SerfException("the agent is running, and is no service that this command can restart. Stop it, "
                + "and repeat this command. Nothing was changed");
        }

        Write(files, keyring);
        if (manager is null)
        {
            context.Output.Write($"To start the agent, run:\n  {place.StartCommand}\n");
            return;
        }

        manager.Require("restart", "serf");
        context.Output.Write("The agent is running, and reaches only the members that have this key.\n");
    }

    private static bool Runs(AgentOptions options)
    {
        using RpcClient? agent = LocalAgent.TryConnect(options);
        return agent is not null;
    }

    private Keyring ReadKey()
    {
        Keyring keyring = new();
        if (Base64Text.Decode(SecretText.Resolve("-", context), out byte[] key) is not null || !keyring.Add(key))
        {
            throw new SerfException("standard input must be one key from 'serf keygen'. Nothing was changed");
        }

        return keyring;
    }

    private void Check(SetupFiles files, AgentOptions options, Keyring keyring)
    {
        if (options.Get(Settings.KeyringFile) != files.KeyringPath)
        {
            throw new SerfException($"the agent does not take its keys from {files.KeyringPath}. Nothing was changed");
        }

        if (!options.Get(Settings.EncryptVerifyIncoming) || !options.Get(Settings.EncryptVerifyOutgoing))
        {
            throw new SerfException("this node allows traffic without encryption, so no key keeps anybody out. Turn "
                + "encrypt_verify_incoming and encrypt_verify_outgoing on first. Nothing was changed");
        }

        GossipKeys.CheckSigners(options, keyring);
        if (ServiceFiles.Exists(files.KeyringPath) && KeyRenewal.KeyringOf(options)!.Has(keyring.KeyAt(0)))
        {
            context.Error.Write("Warning: this node has that key already. If the machine that you want to keep out "
                + "has it too, make another one\n");
        }
    }

    // The invites go first, so that no interruption leaves a token that fetches the new key.
    private void Write(SetupFiles files, Keyring keyring)
    {
        ServiceFiles.Remove(files.KeyringPath + InviteFile.Suffix);
        if (RemovedKeys.Record(files.KeyringPath, KeyringText.Of(keyring)) is { } warning)
        {
            context.Error.Write($"Warning: {warning}\n");
        }

        files.WriteKeys(keyring);
        context.Output.Write($"Canceled all invites, and made this key the only one in {files.KeyringPath}.\n");
    }
}
