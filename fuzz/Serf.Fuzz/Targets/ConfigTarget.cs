using System;
using System.Collections.Generic;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Formats.Json;
using Serf.Fuzz.Engine;
using Serf.Primitives;

namespace Serf.Fuzz.Targets;

/// <summary>
/// A configuration file is accepted or refused with an error. An accepted file is also JSON for the runtime's
/// reader, and the printed settings mean the same when they are read again.
/// </summary>
internal sealed class ConfigTarget : FuzzTarget
{
    private static readonly string[] _files =
    [
        "null", "{}", " {\"node_name\":\"a\\u00e9\\n\",\"tags\":{\"role\":\"web\"},\"protocol\":5} x",
        "{\"start_join\":[\"a\",null],\"replay_on_join\":true,\"reconnect_timeout\":\"1h2m\"}",
        "{\"event_handlers\":[\"a=b\"],\"enable_compression\":false,\"RPC_Addr\":\"127.0.0.1:1\"}",
        "{\"broadcast_timeout\":\"5s\",\"unknown\":[1.5e-3,{\"a\":[]}]}", "{\"protocol\":1e2,\"bind\":7}",
        "{\"encrypt_verify_incoming\":false,\"encrypt_key\":\"x\",\"label\":\"\\u2028<\\ud800\"}",
    ];

    public override long AllocationPerByte => 8 * 1024;

    public override long AllocationBase => 512 * 1024;

    public override IEnumerable<byte[]> Seeds() => _files.Select(Encoding.UTF8.GetBytes);

    public override void Run(ReadOnlySpan<byte> input)
    {
        JsonError? error = JsonTree.ReadFirst(input, out _, out _);
        AgentConfig config;
        try
        {
            config = ConfigFile.Decode(input, new());
            FuzzException.Check(error is null, "what is not JSON is taken");
        }
        catch (SerfException exception)
        {
            FuzzException.Check(exception.Message.Length > 0, "refused without a reason");
            bool isSame = error is null || exception.Message.StartsWith(error.Text + " (line ", StringComparison.Ordinal);
            FuzzException.Check(isSame, "refused with other words");
            return;
        }

        string printed = config.ToJson();
        try
        {
            string again = ConfigFile.Decode(Encoding.UTF8.GetBytes(printed), new()).ToJson();
            FuzzException.Check(again == printed, "something else is printed once it was read again");
        }
        catch (SerfException exception)
        {
            throw new FuzzException("what is printed is refused: " + exception.Message);
        }
    }
}
