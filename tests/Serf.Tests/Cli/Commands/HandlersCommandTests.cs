using System;
using Serf.Rpc.Protocol;
using Xunit;

namespace Serf.Tests.Cli.Commands;

public sealed class HandlersCommandTests : IDisposable
{
    private readonly CliServer _server = new();

    public HandlersCommandTests() => _server.HandlerList.AddRange(
    [
        new HandlerState("user:deploy,query", "./deploy.sh", false, true, 12, 340, "exit status 3"),
        new HandlerState("*", "./all\n| b", true, false, 0, -1, "", "until 2026-12-22T04:12:30Z"),
    ]);

    public void Dispose() => _server.Dispose();

    [Fact]
    public void Each_handler_has_a_line()
    {
        Assert.Equal(
            (0, """
                EVENTS             COMMAND      WAITING  POSITION  LAST RUN
                user:deploy,query  ./deploy.sh  12       340       exit status 3, running now
                *                  ./all\n| b   0        -         none, waits until 2026-12-22T04:12:30Z

                """),
            Run());
    }

    [Fact]
    public void Json_has_every_field()
    {
        Assert.Equal(
            (0, """
                [
                  {
                    "events": "user:deploy,query",
                    "command": "./deploy.sh",
                    "worker": false,
                    "running": true,
                    "waiting": 12,
                    "position": 340,
                    "last_status": "exit status 3",
                    "pause": ""
                  },
                  {
                    "events": "*",
                    "command": "./all\n| b",
                    "worker": true,
                    "running": false,
                    "waiting": 0,
                    "position": null,
                    "last_status": "",
                    "pause": "until 2026-12-22T04:12:30Z"
                  }
                ]

                """),
            Run("-format=json"));
    }

    [Fact]
    public void A_backlog_is_passed_over_by_the_text_of_the_command()
    {
        Assert.Equal((0, "Events passed over: 12\n"), Run("-skip=./deploy.sh"));
        Assert.Equal(["skip-handler ./deploy.sh"], _server.Calls);
        Assert.Equal((1, "Error skipping events: no handler has this command\n"), Run("-skip=./deploy"));
    }

    private (int Status, string Output) Run(params string[] arguments) =>
        CliRun.Of(_server, ["handlers", .. arguments]).Result;
}
