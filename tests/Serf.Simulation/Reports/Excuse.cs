namespace Serf.Simulation.Reports;

/// <summary>
/// A reason for which a checker accepts what would otherwise be a failure. Declare each as a static field: a test
/// finds them all, and looks their promises up in the manual. A checker counts them in an <see cref="ExcuseTally"/>.
/// </summary>
/// <param name="Name">For reports.</param>
/// <param name="Page">The page of the manual, from the root of the repository.</param>
/// <param name="Promise">The words on that page that allow it. Line breaks and repeated spaces do not matter.</param>
/// <param name="Unit">What its rate refers to, in the plural. See <see cref="ExcuseTally.Count"/>.</param>
/// <param name="RateMax">The most uses, or causes of uses, for each unit, on average over a campaign.</param>
internal sealed record Excuse(string Name, string Page, string Promise, string Unit, double RateMax);
