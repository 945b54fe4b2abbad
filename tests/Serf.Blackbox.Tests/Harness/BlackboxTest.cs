using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Net;
using System.Net.Sockets;
using System.Threading;
using Serf.Tests.Agent.Handlers;
using Xunit;

namespace Serf.Blackbox.Harness;

/// <summary>A test with a directory and loopback addresses of its own. Its agents end with it.</summary>
public abstract class BlackboxTest : IDisposable
{
    private const int RunCount = 240;

    // A socket bound to an address of this run's network. Another run finds the address in use and takes the next
    // network.
    private static readonly Socket _claim =
        new(AddressFamily.InterNetwork, SocketType.Dgram, ProtocolType.Udp);

    private static int _addressCount;
    private readonly List<IDisposable> _running = [];

    protected BlackboxTest()
    {
        Folder = Directory.CreateTempSubdirectory("serf-blackbox-").FullName;
    }

    protected string Folder { get; }

    /// <summary>A number below 240 that differs between test runs at the same time.</summary>
    protected static int RunNumber { get; } = Claim();

    /// <summary>
    /// The second number of the address differs between test runs, the other two between the agents of a run.
    /// </summary>
    protected static string NextAddress()
    {
        int number = Interlocked.Increment(ref _addressCount);
        return $"127.{10 + RunNumber}.{number / 250}.{1 + (number % 250)}";
    }

    protected Agent Start(string name, params string[] flags) => StartOf(Binaries.Ours, name, flags);

    protected Agent StartPeer(string name, params string[] flags) => StartOf(Binaries.Peer, name, flags);

    protected Agent StartOf(string binary, string name, params string[] flags)
    {
        return Keep(new Agent(binary, name, NextAddress(), flags)).Started();
    }

    protected T Keep<T>(T running)
        where T : IDisposable
    {
        _running.Add(running);
        return running;
    }

    protected string PathOf(string name) => Path.Combine(Folder, name);

    /// <summary>The flag that gives an agent HashiCorp Serf's limit for the size of events.</summary>
    protected string SmallEvents() => "-config-file=" + Write("small-events.json", """{ "user_event_size_limit": 512 }""");

    protected string Write(string name, string text)
    {
        File.WriteAllText(PathOf(name), text.ReplaceLineEndings("\n"));
        return PathOf(name);
    }

    /// <summary>
    /// A handler command that appends one line for each run: event, name, Lamport time and payload, separated by bars.
    /// </summary>
    protected string Recorder(string file)
    {
        string script = Write(file + ".sh", $$"""
            payload=$(cat)
            name=$SERF_USER_EVENT$SERF_QUERY_NAME
            time=$SERF_USER_LTIME$SERF_QUERY_LTIME
            printf '%s|%s|%s|%s\n' "$SERF_EVENT" "$name" "$time" "$payload" >> '{{PathOf(file)}}'
            """);
        return $"sh {script}";
    }

    /// <summary>The complete lines of a file. A handler may still be writing the next one.</summary>
    protected string[] Recorded(string file)
    {
        string text = File.Exists(PathOf(file)) ? File.ReadAllText(PathOf(file)) : "";
        return text.Split('\n')[..^1];
    }

    protected string[] AwaitRecorded(string file, int count, TimeSpan? limit = null)
    {
        Eventually.True(
            $"{count} lines in {file}",
            limit ?? Eventually.Patience,
            () => Recorded(file).Length >= count,
            () => $"It holds {Recorded(file).Length}: {string.Join(" ; ", Recorded(file))}\n{DescribeAll()}");
        return Recorded(file);
    }

    protected string DescribeAll()
    {
        return string.Concat(_running.OfType<Agent>().Select(agent => agent.Process.Describe()));
    }

    /// <summary>
    /// Copies a program with `cp`. If this process wrote the file, a child started meanwhile would inherit the open
    /// descriptor, and the kernel would refuse to run the copy.
    /// </summary>
    protected static void CopyProgram(string from, string to)
    {
        CliResult copy = CliResult.Of("cp", "-pL", from, to);
        Assert.True(copy.ExitCode == 0, copy.Error);
    }

    /// <summary>Writes an executable file, by way of a copy for the reason of <see cref="CopyProgram"/>.</summary>
    protected string WriteProgram(string name, string text)
    {
        string original = PathOf(name + ".text");
        File.WriteAllText(original, text);
        File.SetUnixFileMode(original, UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.UserExecute);
        CopyProgram(original, PathOf(name));
        File.Delete(original);
        return PathOf(name);
    }

    private static int Claim()
    {
        int first = Environment.ProcessId % RunCount;
        return Enumerable.Range(first, RunCount).Select(number => number % RunCount).First(IsClaimed);
    }

    private static bool IsClaimed(int number)
    {
        try
        {
            _claim.Bind(new IPEndPoint(IPAddress.Parse($"127.{10 + number}.255.254"), Agent.GossipPort));
            return true;
        }
        catch (SocketException fault) when (fault.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            return false;
        }
    }

    public void Dispose()
    {
        foreach (IDisposable running in Enumerable.Reverse(_running))
        {
            running.Dispose();
        }

        TestUser.End();
        HandlerFolder.Delete(Folder);
        StateHome.Release();
        GC.SuppressFinalize(this);
    }

    /// <summary>
    /// Asks up to three times for the expected value. An ack is a single datagram that a busy machine may lose; a real
    /// mistake appears every time.
    /// </summary>
    protected static void AssertHeard<T>(T expected, Func<T> ask)
    {
        const int AttemptCount = 3;
        T heard = ask();
        for (int attempt = 1; attempt < AttemptCount && !Equals(expected, heard); attempt++)
        {
            heard = ask();
        }

        Assert.Equal(expected, heard);
    }
}
