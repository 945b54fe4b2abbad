using System;
using System.Linq;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Gossip.Tests.Primitives.Text;

public sealed class CauseLineTests
{
    private const string Traceback = "Traceback (most recent call last):\n  File \"w.py\", line 2, in f\n    g()\n    ~^^\n";

    [Theory]
    [InlineData(Traceback + "RuntimeError: db down\nDETAIL: second line\nHINT: third\n", "RuntimeError: db down")]
    [InlineData(Traceback + "KeyError: 'to'\r\nshutting down\r\n", "KeyError: 'to'")]
    [InlineData(Traceback + "app.models.NotFound\nshutting down\n", "app.models.NotFound")]
    [InlineData(Traceback + "KeyError: 1\n\nDuring handling of it:\n\n" + Traceback + "OSError: a\n  b\n", "OSError: a")]
    [InlineData("ne 1\n  File \"w.py\", line 2\n    x(\n     ^\nSyntaxError: open\nbye\n", "SyntaxError: open")]
    [InlineData(Traceback + "KeyError: 1\nTypeError: no y\n    at f (w.js:1:9)\n", "TypeError: no y")]
    [InlineData(Traceback + "that was the stack\nno room\n", "no room")]
    [InlineData(Traceback, "g()")]
    public void The_first_line_of_a_Python_exception_counts(string output, string line) => Assert.Equal(line, CauseLine.Of(output));

    [Fact]
    public void A_success_keeps_its_last_line_after_an_exception() =>
        Assert.EndsWith("\nsent", StackTraces.Trim(Traceback + "KeyError: 1\nsent\n", isSuccess: true), StringComparison.Ordinal);

    [Fact]
    public void An_exception_that_the_program_has_long_survived_is_no_cause()
    {
        string work = string.Concat(Enumerable.Repeat("working\n", 30));

        Assert.Equal("no room", CauseLine.Of($"{Traceback}KeyError: 1\n{work}no room\n"));
    }

    [Theory]
    [InlineData("", "")]
    [InlineData("error: trying again\n  no room\r\n\n", "no room")]
    [InlineData("Traceback\nProgrammingError: no column\nLINE 1: SELECT x\n     ^\n", "ProgrammingError: no column")]
    [InlineData("ERROR:  cannot drop\nDETAIL:  a view needs it\nHINT:  Use CASCADE", "ERROR:  cannot drop")]
    [InlineData("start\nнет места\n-----\n", "нет места")]
    [InlineData("^\nHINT:  Use CASCADE\n", "HINT:  Use CASCADE")]
    public void The_details_below_an_error_are_passed_over(string output, string line) => Assert.Equal(line, CauseLine.Of(output));

    [Theory]
    [InlineData("w.js:1\njob.x.y\n     ^\n\nTypeError: no y\n    at f (w.js:1:9)\n    at g (node:x:2)\n\nNode.js v20.1.0\n", "TypeError: no y")]
    [InlineData(
        "  throw err;\n  ^\n\nError: no module\nRequire stack:\n- /w.js\n    at f (x) {\n  code: 'X'\n}\n\nNode.js v20.1.0\n", "Error: no module")]
    [InlineData("AssertionError [X]: not equal:\n\n1 !== 2\n\n    at f (x)\n", "AssertionError [X]: not equal:")]
    [InlineData("throw 'full'\n^\nfull\n(Use `node --trace-uncaught ...` to show where)\n\nNode.js v20.1.0\n", "full")]
    [InlineData("Error: old\n    at f (x)\nNotFound: new\n    at f (x)\n", "NotFound: new")]
    [InlineData("Error: caught\nf()\n^\n\nNotFound: new\n    at f (x)\n", "NotFound: new")]
    [InlineData("Error: caught\n    at f (x)\ngiving up\n", "giving up")]
    [InlineData("a.BException: outer\n\tat a.B.c(B.java:1)\nCaused by: a.C: inner\n\tat a.C.d(C.java:1)\n\t... 3 more\n", "Caused by: a.C: inner")]
    [InlineData("w.rb:1:in `f': full (RuntimeError)\n\tfrom w.rb:2:in `<main>'\n", "w.rb:1:in `f': full (RuntimeError)")]
    [InlineData("Traceback:\n  File \"w.py\", line 1\n    from x import y\nImportError: no y\n", "ImportError: no y")]
    [InlineData("    at f (x)\n    at g (y)\n\nNode.js v20.1.0\n", "at g (y)")]
    [InlineData("Node.js v20.1.0\n", "Node.js v20.1.0")]
    public void The_message_of_an_exception_counts_and_not_its_stack(string output, string line) => Assert.Equal(line, CauseLine.Of(output));
}
