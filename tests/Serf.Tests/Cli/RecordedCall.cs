using System;
using System.Text.Json;
using Serf.Fixtures;
using Xunit;

namespace Serf.Tests.Cli;

/// <summary>A recorded call of the original with its result.</summary>
/// <param name="UsageStream">The stream on which the usage follows the other output, or null.</param>
internal sealed record RecordedCall(
    string[] Arguments, int Status, string Output, string Error, string? UsageStream)
{
    public const string File = "cli-transcripts.json";

    public static RecordedCall Load(string name)
    {
        JsonElement call = VectorFile.Find(File, name);
        string[] arguments = [.. call.GetProperty("input").GetProperty("arguments").EnumerateArray()
            .Select(argument => argument.GetString()!)];
        return new(
            arguments,
            call.GetProperty("exit").GetInt32(),
            call.GetProperty("stdout").GetString()!,
            call.GetProperty("stderr").GetString()!,
            call.GetProperty("usageFollows").GetString());
    }

    /// <summary>
    /// Checks a call that the original answers with its usage. This program prints the usage and then the same mistake on
    /// standard error.
    /// </summary>
    /// <returns>False if the call has no usage.</returns>
    public bool CheckUsage(CliServer server)
    {
        if (UsageStream is null)
        {
            return false;
        }

        CliRun run = CliRun.Of(server, Arguments);
        Assert.Equal((Status, ""), run.Result);
        Assert.StartsWith("Usage: serf ", run.Error, StringComparison.Ordinal);
        Assert.Contains($"\n\n{(Output + Error).Trim()}", run.Error, StringComparison.Ordinal);
        Assert.Empty(server.Calls);
        return true;
    }
}
