using System.Linq;
using Serf.Linux.Processes;
using Xunit;

namespace Serf.Tests.Linux;

public sealed class ExitStatusTests
{
    [Theory]
    [InlineData(0, "exit status 0")]
    [InlineData(0x0300, "exit status 3")]
    [InlineData(0x7f00, "exit status 127")]
    [InlineData(0xff00, "exit status 255")]
    [InlineData(1, "signal: hangup")]
    [InlineData(9, "signal: killed")]
    [InlineData(13, "signal: broken pipe")]
    [InlineData(15, "signal: terminated")]
    [InlineData(16, "signal: stack fault")]
    [InlineData(24, "signal: CPU time limit exceeded")]
    [InlineData(64, "signal: signal 64")]
    [InlineData(0x80 | 11, "signal: segmentation fault (core dumped)")]
    public void A_status_has_the_text_of_the_original(int raw, string expected)
    {
        Assert.Equal(expected, new ExitStatus(raw).ToString());
        Assert.Equal(raw == 0, new ExitStatus(raw).IsSuccess);
    }

    [Fact]
    public void Signals_have_the_names_of_the_original() => Assert.Equal(
        "hangup,interrupt,quit,illegal instruction,trace/breakpoint trap,aborted,bus error,floating point exception,killed,"
            + "user defined signal 1,segmentation fault,user defined signal 2,broken pipe,alarm clock,terminated,"
            + "stack fault,child exited,continued,stopped (signal),stopped,stopped (tty input),stopped (tty output),"
            + "urgent I/O condition,CPU time limit exceeded,file size limit exceeded,virtual timer expired,"
            + "profiling timer expired,window changed,I/O possible,power failure,bad system call,signal 32",
        string.Join(',', Enumerable.Range(1, 32).Select(signal => new ExitStatus(signal).ToString()["signal: ".Length..])));
}
