using System;
using System.Reflection;
using System.Runtime.InteropServices;
using Serf.Primitives;

namespace Serf.Platform;

/// <summary>The native libraries that the client may call.</summary>
internal static class NativeImports
{
    /// <summary>Refuses all others, so that a test on Linux fails wherever macOS or Windows would.</summary>
    public static void Restrict()
    {
        NativeLibrary.SetDllImportResolver(typeof(NativeImports).Assembly, Resolve);
        NativeLibrary.SetDllImportResolver(typeof(SerfException).Assembly, Resolve);
    }

    private static nint Resolve(string name, Assembly assembly, DllImportSearchPath? path) => name switch
    {
        "sodium" => LoadSodium(assembly, path),
        Kernel32.Library => 0,
        _ => throw new PlatformNotSupportedException($"The portable client must not call {name}."),
    };

    private static nint LoadSodium(Assembly assembly, DllImportSearchPath? path)
    {
        string advice = OperatingSystem.IsWindows() ? ", and install the Microsoft Visual C++ Redistributable" : "";
        return NativeLibrary.TryLoad("libsodium", assembly, path, out nint library)
            ? library
            : throw new SerfException($"cannot load libsodium; keep it in {AppContext.BaseDirectory}{advice}");
    }
}
