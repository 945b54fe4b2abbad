using System;
using System.IO;
using System.Linq;
using System.Text;
using System.Threading;
using Microsoft.Win32.SafeHandles;
using Serf.Linux.Interop;
using Serf.Linux.Processes;
using Xunit;

namespace Serf.Tests.Linux;

/// <summary>A command gets and gives the same with and without a shell.</summary>
public sealed unsafe class CommandStartTests : IDisposable
{
    private readonly string _folder = Libc.RealPathOf(Directory.CreateTempSubdirectory("serf-start-").FullName)!;

    // A shell writes the scripts. A file that this process had open could be busy in the child of another test.
    public CommandStartTests() => Assert.Equal(0, Run("""
        printf '#!/bin/sh\necho "$#:$1:$2"\n' >words; printf '#!/bin/sh\numask\n' >mask; echo 'echo bare' >bare
        printf '#!/bin/sh\necho $PPID\n' >parent; printf '#!/bin/sh\necho why >&2; exit 3\n' >fails
        chmod +x *; touch locked; ln -s . link
        """).Code);

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [InlineData(" ./words  a b ", false, 0, "2:a:b\n")]
    [InlineData("./fails", false, 3, "why\n")]
    [InlineData("./words 'a b' wor*", true, 0, "2:a b:words\n")]
    [InlineData("A=/b ./words", true, 0, "0::\n")]
    [InlineData("echo --version /", true, 0, "--version /\n")]
    [InlineData("./bare", true, 0, "bare\n")]
    [InlineData("./locked", true, 126, "./locked")]
    [InlineData("./missing", true, 127, "./missing")]
    public void Only_a_path_with_plain_words_needs_no_shell(string command, bool hasShell, int code, string output)
    {
        Result result = Run(command);

        Assert.Equal((hasShell, code), (result.HasShell, result.Code));
        Assert.Contains(output, result.Output, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("./parent", false)]
    [InlineData("sh parent", true)]
    [InlineData("sh 'parent'", true)]
    public void No_process_stands_between(string command, bool isWorker) =>
        Assert.Equal($"{Environment.ProcessId}\n", Run(command, isWorker: isWorker).Output);

    [Fact]
    public void A_script_does_not_take_the_place_of_a_shell_that_leads_a_group() =>
        Assert.Equal(new Result(HasShell: true, 3, "why\n"), Run("./fails", leadsGroup: true));

    [Fact]
    public void A_worker_needs_no_first_line() => Assert.Equal("bare\n", Run("./bare", isWorker: true).Output);

    [Theory]
    [InlineData("OTHER=1", "@")]
    [InlineData("PWD=/", "@")]
    [InlineData("PWD=.", "@")]
    [InlineData("PWD=@/link", "@/link")]
    public void The_program_learns_its_directory(string inherited, string expected) => Assert.Equal(
        new Result(HasShell: false, 0, expected.Replace("@", _folder) + "\n"),
        Run("/usr/bin/printenv PWD", variable: inherited.Replace("@", _folder)));

    [Theory]
    [InlineData("./mask", "027")]
    [InlineData("umask", "0027")]
    [InlineData("./mask", "u=rwx,g=rx,o=")]
    public void The_umask_is_for_the_child_alone(string command, string umask)
    {
        string before = UmaskOfThisThread();

        Assert.Equal("0027\n", Run(command, umask).Output);
        Assert.Equal(before, UmaskOfThisThread());
    }

    [Fact]
    public void A_thread_that_was_started_between_two_runs_keeps_its_umask()
    {
        string before = UmaskOfThisThread();
        string? seen = null;
        using ManualResetEventSlim isChanged = new();
        Thread other = new(() =>
        {
            isChanged.Wait();
            seen = UmaskOfThisThread();
        });
        new ThreadUmask("013").Dispose();
        other.Start();
        using (new ThreadUmask("013"))
        {
            isChanged.Set();
            other.Join();
        }

        Assert.Equal(before, seen);
    }

    private static string UmaskOfThisThread() =>
        File.ReadLines("/proc/thread-self/status").Single(line => line.StartsWith("Umask:", StringComparison.Ordinal));

    private Result Run(
        string command,
        string? umask = null,
        string variable = "OTHER=1",
        bool isWorker = false,
        bool leadsGroup = false)
    {
        Spawn.KeepExitStatuses();
        string path = Path.Combine(_folder, ".output");
        using SafeFileHandle file = File.OpenHandle(path, FileMode.Create, FileAccess.ReadWrite, FileShare.ReadWrite);
        int descriptor = (int)file.DangerousGetHandle();
        fixed (byte* entry = Encoding.UTF8.GetBytes(variable + "\0"))
        {
            byte** environment = stackalloc byte*[] { entry, null };
            CommandStart start = new()
            {
                Environment = environment,
                Input = descriptor,
                Output = descriptor,
                Directory = _folder,
                Umask = umask,
                IsWorker = isWorker,
                LeadsGroup = leadsGroup,
            };
            Assert.Equal(0, start.Start(Encoding.UTF8.GetBytes(command + "\0"), out int process, out bool hasShell));
            return new Result(hasShell, new ExitStatus(Spawn.Wait(process)).ExitCode ?? -1, File.ReadAllText(path));
        }
    }

    private sealed record Result(bool HasShell, int Code, string Output);
}
