using Serf.Primitives.Text;
using Xunit;

namespace Serf.Core.Tests.Primitives.Text;

public sealed class CauseLineTests
{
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
