using Serf.Blackbox.Harness;

namespace Serf.Blackbox.Compatibility.Differential;

/// <summary>
/// A row of the table of allowed differences. If two texts differ, the row changes both of them before they are
/// compared again.
/// </summary>
/// <param name="Cases">A regular expression for the whole name of the case.</param>
/// <param name="Side">The row applies if this program is ours.</param>
/// <param name="Pattern">A regular expression for the text that differs.</param>
/// <param name="Replacement">The text for both sides, with $1 and so on for groups.</param>
/// <param name="Reason">Why users may see the difference.</param>
public sealed record AllowedDifference(
    string Cases, Side Side, string Pattern, string Replacement, string Reason)
{
    public static AllowedDifference QueryLines { get; } = new(
        ".*", Side.Agent, @"(?m)^.*\[INFO\] agent: Query '[^']*' from .*\n", string.Empty,
        "the log has the sender and the result of a query");

    public static AllowedDifference AuditLines { get; } = new(
        ".*", Side.Agent, @"(?m)^.*\[INFO\] agent: Audit: .*\n", string.Empty,
        "the log says who changed a key or forced a member to leave");

    /// <summary>Our command line prints a line on standard error where the original says nothing.</summary>
    public static AllowedDifference Hint(string cases, string reason) =>
        new(cases, Side.Cli, @"(?m)^Hint: .*\n", string.Empty, reason);

    /// <summary>Our programs print their release.</summary>
    public static AllowedDifference Release(string cases) =>
        new(cases, Side.Cli, Additions.Pattern, string.Empty, "shows how far a migration has come");

    /// <summary>Ours names the line of a mistake in a configuration file, and suggests a correction.</summary>
    public static AllowedDifference Places(string cases) => new(
        cases, Side.Agent, @"(?m) \(line \d.*$|^line \d+: .*\n|^    TIME \[ERR\] agent: See '.*\n", string.Empty,
        "the original names neither line nor key");

    /// <summary>
    /// The original prints a mistake and the usage on both streams in random order. Ours prints both on standard error,
    /// the mistake last, and requested help on standard output.
    /// </summary>
    public static AllowedDifference[] Usage(string cases, Side side) =>
    [
        new(cases, side, @"(?si)\A(status \d+\n)(?=.*usage: serf )(.*?)--- standard error\n", "$1$2",
            "whoever redirects one stream still sees what is wrong"),
        new(cases, side,
            @"(?si)\A(status \d+\n)(?:(\S.*?)\n\n)?(?:==> )?usage: serf .*?"
            + @"(?:\n((?-i:[a-zA-Z])[^\n]*(?:\nthe subcommand[^\n]*)?)\n)?\z",
            "$1$2$3\nHELP\n",
            "help texts are our own, and the mistake stands where it is seen"),
    ];
}
