using System;
using System.Collections.Concurrent;
using System.IO;
using System.Runtime.CompilerServices;
using System.Threading;
using Serf.Tests.Agent.Handlers;
using Xunit;

namespace Serf.Blackbox.Harness;

/// <summary>Gives each test its own place for default stores, so that none is in the developer's home.</summary>
public static class StateHome
{
    public const string Variable = "XDG_STATE_HOME";

    /// <summary>An agent cannot create this, and runs without a store.</summary>
    public const string Unusable = "/proc/none";

    private static readonly ConcurrentDictionary<string, Lazy<string>> _byTest = new();

    /// <summary>The value of <see cref="Variable"/> for the running test.</summary>
    public static string Current => TestContext.Current.Test is { } test
        ? _byTest.GetOrAdd(test.UniqueID, static _ => new(Create, LazyThreadSafetyMode.ExecutionAndPublication)).Value
        : Unusable;

    /// <summary>The default store of a node in the running test.</summary>
    public static string StoreOf(string node) => Path.Combine(Current, "serf", "stores", node);

    /// <summary>The running test has ended, with its agents.</summary>
    public static void Release()
    {
        if (TestContext.Current.Test is { } test && _byTest.TryRemove(test.UniqueID, out Lazy<string>? path))
        {
            HandlerFolder.Delete(path.Value);
        }
    }

    // For the programs that a test starts without SerfProcess.
    [ModuleInitializer]
    internal static void Initialize()
    {
        Environment.SetEnvironmentVariable("STATE_DIRECTORY", null);
        Environment.SetEnvironmentVariable(Variable, Unusable);
        AppDomain.CurrentDomain.ProcessExit += static (_, _) =>
        {
            foreach (Lazy<string> path in _byTest.Values)
            {
                HandlerFolder.Delete(path.Value);
            }
        };
    }

    // Its agents may run as another user.
    private static string Create()
    {
        string path = Directory.CreateTempSubdirectory("serf-state-").FullName;
        File.SetUnixFileMode(path, (UnixFileMode)0b1_111_111_111);
        return path;
    }
}
