using System;

namespace Serf;

/// <summary>The version that the build has put into the runtime's configuration.</summary>
internal static class ProgramVersion
{
    public static string Text => (string)AppContext.GetData("Serf.ProgramVersion")!;
}
