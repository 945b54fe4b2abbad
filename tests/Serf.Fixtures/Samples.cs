using System;
using System.IO;

namespace Serf.Fixtures;

/// <summary>Files that agents of each release have written. They must open for ever, so never write them again.</summary>
internal static class Samples
{
    public static byte[] Of(string name, string release) =>
        File.ReadAllBytes(Path.Combine(AppContext.BaseDirectory, "StateFiles", $"{name}-{release}"));
}
