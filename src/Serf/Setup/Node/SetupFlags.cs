using System.Collections.Generic;
using Serf.Agent.Configuration;
using Serf.Cli;
using Serf.Cli.Formatting;
using Serf.Cli.Parsing;
using Serf.Deploys.Agent;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Service;

namespace Serf.Setup.Node;

/// <summary>The flags with which <c>serf init</c> and <c>serf join TOKEN</c> describe the new node.</summary>
internal sealed class SetupFlags(FlagSet flags)
{
    public const string Help = $"""
          -add-handler=SPEC         Add this handler, and keep the others. May be
                                    repeated. Default: none.
          -add-worker=SPEC          The same for a persistent handler. Default: none.
          -advertise=ADDRESS        Address at which other nodes reach this one.
                                    Default: an address of this host.
          -allow-unsigned=NAME      Let any member send this name, or a prefix such as
                                    'myapp.*', without a signature. Nodes that this one
                                    invites get it too. May be repeated. Default: none.
          -bind=ADDRESS             Address for gossip. Default: 0.0.0.0:7946.
          -dir=DIR                  Put all files into this directory. Default: the
                                    installed service's directories, or else ~/.serf.
          -event-handler=SPEC       Handler, as for "serf agent". May be repeated.
                                    Must list all earlier ones, unless an empty one
                                    comes first, or in a deploy. Default: none.
          -event-worker=SPEC        The same for persistent handlers. Default: none.
          -http-addr=ADDRESS        Serve the dashboard and the HTTP API there, such
                                    as 127.0.0.1:7374. Default: none.
          -iface=NAME               Gossip on this network interface, whatever its
                                    address is. Default: none.
          -node=NAME                Name of this node. Default: the host name.
          -remove-handler=SPEC      Remove this handler, or those with this filter,
                                    such as user:purge. May be repeated.
                                    Default: none.
          -remove-signer=NAME       Take all rights from this person. May be repeated.
                                    Default: none.
          -remove-worker=SPEC       As -remove-handler, for a persistent handler.
                                    Default: none.
          -require-signed=NAME      Undo -allow-unsigned for this name. May be repeated.
                                    Default: none.
        {ServiceFlags.Help}
          -signer=[NAME:]KEY        Let this person run any command here with "serf
                                    run". KEY is an ssh-ed25519 public key or one from
                                    "serf keygen -sign", its file, or - for stdin. May
                                    be repeated. Default: none.
          -tag=KEY=VALUE            Tag for this node. May be repeated. Must list all
                                    earlier tags, unless an empty one comes first, or in
                                    a deploy. Default: none.
        """;

    private readonly Flag<List<string>> _addedHandlers = flags.AddList("add-handler");
    private readonly Flag<List<string>> _addedWorkers = flags.AddList("add-worker");
    private readonly Flag<string> _advertise = flags.AddText("advertise");
    private readonly Flag<string> _bind = flags.AddText("bind");
    private readonly Flag<List<string>> _closedNames = flags.AddList("require-signed");
    private readonly Flag<string> _directory = flags.AddText("dir");
    private readonly Flag<List<string>> _handlers = flags.AddList("event-handler");
    private readonly Flag<string> _http = flags.AddText("http-addr");
    private readonly Flag<string> _interface = flags.AddText("iface");
    private readonly Flag<string> _node = flags.AddText("node");
    private readonly Flag<List<string>> _openedNames = flags.AddList("allow-unsigned");
    private readonly Flag<List<string>> _removedHandlers = flags.AddList("remove-handler");
    private readonly Flag<List<string>> _removedSigners = flags.AddList("remove-signer");
    private readonly Flag<List<string>> _removedWorkers = flags.AddList("remove-worker");
    private readonly Flag<List<string>> _signers = flags.AddList("signer");
    private readonly Flag<List<string>> _tags = flags.AddList("tag");
    private readonly Flag<List<string>> _workers = flags.AddList("event-worker");

    public ServiceFlags Service { get; } = new(flags);

    public string Directory => _directory.Value;

    /// <summary>The settings whose flags are on the command line, with or without a value.</summary>
    public List<Setting> Given => new List<Setting?>
    {
        _advertise.IsSet ? Settings.Advertise : null,
        _bind.IsSet ? Settings.Bind : null,
        _handlers.IsSet ? Settings.EventHandlers : null,
        _http.IsSet ? Settings.HttpAddress : null,
        _interface.IsSet ? Settings.Interface : null,
        _node.IsSet ? Settings.NodeName : null,
        _tags.IsSet ? Settings.Tags : null,
        _workers.IsSet ? Settings.EventWorkers : null,
    }.FindAll(static setting => setting is not null)!;

    public bool IsAnySet => _directory.IsSet || HasChanges;

    /// <summary>Whether any flag but <c>-dir</c> is given.</summary>
    public bool HasChanges => Given.Count > 0 || _signers.IsSet || Service.IsAnySet
        || _addedHandlers.IsSet || _removedHandlers.IsSet || _removedSigners.IsSet
        || _addedWorkers.IsSet || _removedWorkers.IsSet || _openedNames.IsSet || _closedNames.IsSet;

    public List<HandlerEdits> HandlerEdits => [ScriptEdits, WorkerEdits];

    private HandlerEdits ScriptEdits => new(Settings.EventHandlers, _addedHandlers.Value, _removedHandlers.Value);

    private HandlerEdits WorkerEdits => new(Settings.EventWorkers, _addedWorkers.Value, _removedWorkers.Value);

    private Flag<List<string>> GivenTags => new() { Value = _tags.Value.FindAll(static tag => tag.Length > 0) };

    /// <exception cref="SerfException">The agent would misread a handler.</exception>
    public void CheckHandlers(CliContext context)
    {
        (string Name, Flag<List<string>> Flag)[] lists =
        [
            ("event-handler", _handlers), ("event-worker", _workers),
            ("add-handler", _addedHandlers), ("add-worker", _addedWorkers),
        ];
        foreach ((string name, Flag<List<string>> flag) in lists)
        {
            foreach (string handler in flag.Value)
            {
                // A deploy that an earlier release has kept must still work on a new node.
                if (HandlerSpelling.MistakeIn(handler) is { } mistake
                    && DeployStep.OfThisProcess(context.Environment) is not { IsReplay: true })
                {
                    throw new SerfException($"-{name}: {GoText.Quote(handler)} {mistake}. Nothing was changed");
                }
            }
        }
    }

    /// <summary>
    /// A list replaces all earlier values, which is easily taken for adding. An empty value that does not come first is
    /// rather a variable that is not set.
    /// </summary>
    /// <param name="before">The settings of the setup's file.</param>
    /// <exception cref="SerfException">A list omits a tag or a handler, and its first value is not empty.</exception>
    public void CheckLists(AgentConfig before)
    {
        if (_handlers.IsSet && _handlers.Value is not ["", ..])
        {
            ScriptEdits.ThrowIfOmitted(before.Get(Settings.EventHandlers), _handlers.Value);
        }

        if (_workers.IsSet && _workers.Value is not ["", ..])
        {
            WorkerEdits.ThrowIfOmitted(before.Get(Settings.EventWorkers), _workers.Value);
        }

        if (!_tags.IsSet || _tags.Value is ["", ..])
        {
            return;
        }

        SortedDictionary<string, string> listed = Read().Get(Settings.Tags);
        string[] omitted = [.. before.Get(Settings.Tags).Where(tag => !listed.ContainsKey(tag.Key))
            .Select(static tag => "-tag=" + ShellWord.Of($"{tag.Key}={tag.Value}"))];
        if (omitted.Length > 0)
        {
            throw new SerfException("-tag lists all tags, and omits some. To keep them, add "
                + $"{string.Join(' ', omitted)}, or use 'serf tags -set'. To replace them all, put an empty '-tag=' "
                + "first. Nothing was changed");
        }
    }

    public OpenNameEdits ReadOpenNames(CliContext context) => new(_openedNames.Value, _closedNames.Value, context);

    public SetupSigners ReadSigners(CliContext context) =>
        new(_signers.Value.ConvertAll(value => SignerArgument.Resolve(value, context)), _removedSigners.Value, context);

    public AgentConfig Read()
    {
        AgentConfig config = new();
        config.Add(Settings.Advertise, _advertise.Value);
        config.Add(Settings.Bind, _bind.Value);
        config.Add(Settings.EventHandlers, _handlers.Value.FindAll(static handler => handler.Length > 0));
        config.Add(Settings.EventWorkers, _workers.Value.FindAll(static handler => handler.Length > 0));
        config.Add(Settings.HttpAddress, _http.Value);
        config.Add(Settings.Interface, _interface.Value);
        config.Add(Settings.NodeName, _node.Value);
        foreach ((ByteString key, ByteString value) in Command.ReadPairs(GivenTags))
        {
            config.Add(Settings.Tags, new() { [key.ToString()] = value.ToString() });
        }

        return config;
    }
}
