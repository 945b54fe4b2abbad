using System;
using Serf.Agent.Commands;
using Serf.Agent.Configuration;
using Xunit;

namespace Serf.Tests.Agent;

internal static class Arguments
{
    /// <summary>A command line of <c>serf agent</c> without syntax errors.</summary>
    public static AgentArguments Of(params ReadOnlySpan<string> arguments)
    {
        AgentFlags flags = new();
        Assert.Null(flags.Set.Parse(arguments));
        return flags.Read();
    }
}
