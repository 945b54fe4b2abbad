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
}
