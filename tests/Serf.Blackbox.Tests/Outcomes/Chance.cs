using System;
using System.Threading;

namespace Serf.Blackbox.Outcomes;

public static class Chance
{
    public static T Pick<T>(this Random chance, T[] choices) => choices[chance.Next(choices.Length)];

    public static double Between(this Random chance, double least, double most) =>
        least + ((most - least) * chance.NextDouble());

    /// <summary>Faults and commands meet at random moments, so these pauses wait for nothing.</summary>
    public static void Pause(this Random chance, double least, double most) =>
        Thread.Sleep(TimeSpan.FromSeconds(chance.Between(least, most)));
}
