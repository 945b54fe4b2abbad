using System;
using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>One step of a script that every corner runs.</summary>
/// <param name="Name">A name that the script uses once.</param>
/// <param name="Act">The action. The table compares its result, if it is not null.</param>
/// <param name="IsUnordered">Whether the lines of the result have a random order.</param>
public sealed record CrossCase(string Name, Func<Corner, CliResult?> Act, bool IsUnordered = false)
{
    /// <summary>Runs a command. The arguments are the name of the case.</summary>
    public static CrossCase Of(params string[] arguments) =>
        new(string.Join(' ', arguments), corner => corner.Run(arguments));

    /// <summary>Runs a command that prints its lines in random order.</summary>
    public static CrossCase AnyOrder(params string[] arguments) => Of(arguments) with { IsUnordered = true };

    /// <summary>
    /// Runs a command that prints its lines in random order and whose answers may get lost, up to three times. A real
    /// mistake appears every time.
    /// </summary>
    public static CrossCase Heard(string expected, params string[] arguments) => AnyOrder(arguments) with
    {
        Act = corner =>
        {
            const int AttemptCount = 4;
            CliResult result = corner.Run(arguments);
            for (int attempt = 1; attempt < AttemptCount && !Holds(result, expected); attempt++)
            {
                result = corner.Run(arguments);
            }

            return result;
        },
    };

    private static bool Holds(CliResult result, string expected) =>
        result.Output.Contains(expected, StringComparison.Ordinal);

    /// <summary>Prepares the next steps. No result is compared.</summary>
    public static CrossCase Prepare(string name, Action<Corner> act) => new(name, corner =>
    {
        act(corner);
        return null;
    });
}
