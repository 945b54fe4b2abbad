using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Xml.Linq;
using Serf.Fixtures;
using Xunit;

namespace Serf.Core.Tests.Tidy;

/// <summary>
/// The style guide, as far as it can be checked. Every rule has a test in which it must complain.
/// </summary>
public sealed class TidyTests
{
    private static readonly IReadOnlyList<SourceFile> _sources = SourceFile.Under("src");

    /// <summary>The files of this directory spell the words they look for.</summary>
    private static readonly IReadOnlyList<SourceFile> _checks = SourceFile.Under("tests").Concat(SourceFile.Under("fuzz"))
        .Concat(SourceFile.Under("bench"))
        .Where(file => !file.Path.Contains("/Tidy/", StringComparison.Ordinal))
        .ToArray();

    [Fact]
    public void The_sources_are_found()
    {
        Assert.Contains(_sources, file => file.Path == "src/Serf/Program.cs");
        Assert.Contains(_sources, file => file.Path == "src/Serf.Gossip/Primitives/Instant.cs");
    }

    [Fact]
    public void No_line_is_too_long() => AssertTidy(_sources.SelectMany(Rules.LongLines));

    [Fact]
    public void No_method_is_too_long() => AssertTidy(_sources.SelectMany(Rules.LongMembers));

    [Fact]
    public void Nothing_is_left_for_later() => AssertTidy(_sources.Concat(_checks).SelectMany(Rules.ForbiddenWords));

    // Gates are about a peer. A node that asked for its own release would carry imitations of earlier ones.
    [Theory]
    [InlineData("AnnouncedRelease", "Operations/LocalTags.cs SerfOptions.cs")]
    [InlineData("ProgramRelease.Current", "SerfOptions.cs")]
    public void The_core_uses_its_own_release_only_for_its_metadata(string name, string users) => Assert.Equal(
        users.Split(' ').Select(user => "src/Serf.Cluster/" + user),
        _sources
            .Where(file => CoreProjects.Names.Contains(file.Project))
            .Where(file => file.Code.Contains(name, StringComparison.Ordinal))
            .Select(file => file.Path));

    [Fact]
    public void No_object_is_spread_over_many_files() => AssertTidy(Rules.ScatteredState(_sources));

    [Theory]
    [InlineData("private int _count;", 1)]
    [InlineData("private readonly List<int> _all = [];", 1)]
    [InlineData("private static int _count;", 0)]
    [InlineData("private int Count() => 1;", 0)]
    public void An_object_that_is_spread_over_many_files_is_found(string member, int complaints)
    {
        IEnumerable<SourceFile> files = Enumerable.Range(0, Rules.StateFileCountMax + 1).Select(
            number => Core($"Wire/A{number}.cs", $"public partial class A\n{{\n    {member}\n}}\n"));
        Assert.Equal(complaints, Rules.ScatteredState(files).Count());
    }

    [Fact]
    public void Nothing_is_used_that_the_shipped_program_must_not_use()
    {
        AssertTidy(_sources.Where(file => !file.IsOfLibrary && !file.IsOfPortableClient).SelectMany(Rules.HostileApi));
    }

    [Fact]
    public void Packets_and_events_pass_no_linq() => AssertTidy(_sources.SelectMany(Rules.LinqForPackets));

    [Fact]
    public void The_directories_of_packets_and_events_exist() => Assert.All(
        Rules.PathOfPackets, path => Assert.True(Directory.Exists(Path.Combine(SourceFile.RepositoryRoot, path)), path));

    [Theory]
    [InlineData("src/Serf.Gossip/Wire/A.cs", 1)]
    [InlineData("src/Serf.Cluster/Store/Pipeline/A.cs", 1)]
    [InlineData("src/Serf.Once/A.cs", 0)]
    public void Linq_is_found_on_the_path_of_packets_and_events(string path, int complaints)
    {
        Assert.Equal(complaints, Rules.LinqForPackets(new SourceFile(path, "using System.Linq;")).Count());
    }

    [Fact]
    public void No_expression_hides_a_decision()
    {
        string[] exempt =
            File.ReadAllLines(Path.Combine(SourceFile.RepositoryRoot, "tests/Serf.Core.Tests/Tidy/hidden-decisions.txt"));

        AssertTidy(_sources.Where(file => !exempt.Contains(file.Path)).SelectMany(Rules.HiddenDecisions));
    }

    [Theory]
    [InlineData("_ = a && b();", 1)]
    [InlineData("x = c ? y : x;", 1)]
    [InlineData("a.X = c ? a.X : y;", 1)]
    [InlineData("x = c ? y : z;", 0)]
    [InlineData("_ = a.Remove(b);", 0)]
    public void A_hidden_decision_is_found(string text, int complaints)
    {
        Assert.Equal(complaints, Rules.HiddenDecisions(Core("Wire/A.cs", text)).Count());
    }

    [Fact]
    public void Every_namespace_is_its_directory() => AssertTidy(_sources.SelectMany(Rules.ScopedNamespaces));

    [Fact]
    public void Every_class_is_sealed() => AssertTidy(Rules.OpenClasses(_sources));

    [Fact]
    public void Every_file_is_used() => AssertTidy(Rules.DeadFiles(_sources));

    [Fact]
    public void Rd_xml_roots_nothing_but_the_program()
    {
        XDocument directives = XDocument.Load(Path.Combine(SourceFile.RepositoryRoot, "rd.xml"));

        Assert.Equal("serf", RootedIn(directives));
    }

    [Fact]
    public void The_program_depends_on_the_base_library_and_three_packages()
    {
        string[] packages = CoreProjects.Names.Append("Serf")
            .SelectMany(name => XDocument.Load(Path.Combine(SourceFile.RepositoryRoot, $"src/{name}/{name}.csproj"))
                .Descendants("PackageReference"))
            .Where(package => (string?)package.Attribute("PrivateAssets") != "all")
            .Select(package => (string)package.Attribute("Include")!)
            .ToArray();

        Assert.Equal(["K4os.Compression.LZ4", "Microsoft.Extensions.ObjectPool", "System.IO.Hashing"], packages);
    }

    [Fact]
    public void A_long_line_is_found()
    {
        Assert.Empty(Rules.LongLines(Core("Wire/A.cs", new string('x', 120))));
        Assert.Equal(
            ["src/Serf.Gossip/Wire/A.cs:2: 121 columns"], Rules.LongLines(Core("Wire/A.cs", "\n" + new string('x', 121))));
    }

    [Theory]
    [InlineData("void M()\n{{\n{0}}}", 67, 0)]
    [InlineData("void M()\n{{\n{0}}}", 68, 1)]
    [InlineData("int P\n{{\nget\n{{\n{0}}}\n}}", 70, 1)]
    [InlineData("int M(int a = 1) => a switch\n{{\n{0}}};", 70, 1)]
    [InlineData("T M<T>(T a)\nwhere T : class\n{{\n{0}}}", 70, 1)]
    [InlineData("static readonly int[] _table = new int[]\n{{\n{0}}};", 200, 0)]
    public void A_long_method_is_found(string member, int lines, int complaints)
    {
        string body = string.Concat(Enumerable.Repeat("// }\n", lines));
        string text = $"namespace N;\n\nsealed class A\n{{\n{string.Format(member, body)}\n\nvoid Short() {{ }}\n}}\n";

        Assert.Equal(complaints, Rules.LongMembers(Core("Wire/A.cs", text)).Count());
    }

    [Theory]
    [InlineData("// TODO: later", 1)]
    [InlineData("/* FIXME */", 1)]
    [InlineData("string a = \"HACK\";", 1)]
    [InlineData("// XXX", 1)]
    [InlineData("throw new NotImplementedException();", 1)]
    [InlineData("var a = 1;", 1)]
    [InlineData("if (x is var y)", 1)]
    [InlineData("  #region R", 1)]
    [InlineData("// what a var would be", 0)]
    [InlineData("string a = $\"var {(b ? \"var\" : @\"var\"\"\")} var\"; int variable;", 0)]
    [InlineData("char a = '\"'; string b = \"\"\"\n var \"x\" \n\"\"\"; char c = '\\'';", 0)]
    public void Forbidden_words_are_found_where_they_count(string text, int complaints)
    {
        Assert.Equal(complaints, Rules.ForbiddenWords(Core("Wire/A.cs", text)).Count());
    }

    [Theory]
    [InlineData("using System.Threading; Timer a = new Timer(b);")]
    [InlineData("System.Threading.Timer a;")]
    [InlineData("await Task.Delay(1);")]
    [InlineData("using System.Diagnostics.Process a = b;")]
    [InlineData("Process.Start(a);")]
    [InlineData("ConcurrentQueue<int> a = new();")]
    [InlineData("new BlockingCollection<int>()")]
    [InlineData("[DllImport(\"libc\")]")]
    [InlineData("using System.Reflection;")]
    [InlineData("RandomNumberGenerator.Fill(bytes);")]
    [InlineData("JsonSerializer.Serialize(a);")]
    public void Hostile_api_is_found(string text)
    {
        Assert.Single(Rules.HostileApi(Core("Wire/A.cs", text)));
        Assert.Empty(Rules.HostileApi(Core("Wire/A.cs", "// " + text)));
    }

    [Theory]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "namespace Serf.Wire;", 0)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "namespace Serf.Swim;", 1)]
    [InlineData("src/Serf.Gossip/Wire/A.cs", "namespace Serf.Wire\n{\n}", 1)]
    [InlineData("src/Serf.Jobs/WorkQueue/A.cs", "namespace Serf.Jobs.WorkQueue;", 0)]
    [InlineData("src/Serf.Jobs/WorkQueue/A.cs", "namespace Serf.Jobs;", 1)]
    [InlineData("src/Serf.Jobs/WorkQueue/A.cs", "namespace Serf.WorkQueue;", 1)]
    [InlineData("src/Serf/Agent/Handlers/A.cs", "namespace Serf.Agent.Handlers;", 0)]
    [InlineData("src/Serf/Program.cs", "namespace Serf;", 0)]
    public void A_wrong_namespace_is_found(string path, string text, int complaints)
    {
        Assert.Equal(complaints, Rules.ScopedNamespaces(new SourceFile(path, text)).Count());
    }

    [Theory]
    [InlineData("public class A", 1)]
    [InlineData("internal partial class A", 1)]
    [InlineData("public record class A", 1)]
    [InlineData("public sealed class A", 0)]
    [InlineData("internal static partial class A", 0)]
    [InlineData("internal partial class A { }\ninternal sealed partial class A", 0)]
    [InlineData("public abstract class A", 0)]
    [InlineData("internal class A(int b);\ninternal sealed class C(int b)\n    : A(b);", 0)]
    public void An_open_class_is_found(string text, int complaints)
    {
        Assert.Equal(complaints, Rules.OpenClasses([Core("Wire/A.cs", text)]).Count());
    }

    [Fact]
    public void A_dead_file_is_found()
    {
        SourceFile used = Core("Wire/Used.cs", "sealed class Used { }");
        SourceFile dead = Core("Wire/Dead.cs", "sealed class Dead { Used a; /* Alone */ }");
        SourceFile extended = Core("Wire/Extended.cs", "static class Extended { static int Twice(this int a) => a; }");
        SourceFile user = Core("Swim/User.cs", "sealed class User { int a = 1.Twice(); }");
        SourceFile program = Core("Program.cs", "static class P { private static int Main(string[] a) { new User(); } }");

        Assert.Equal(
            ["src/Serf.Gossip/Wire/Dead.cs:1: nothing uses what it declares"],
            Rules.DeadFiles([used, dead, extended, user, program]));
    }

    [Fact]
    public void A_rooted_assembly_is_found()
    {
        XDocument directives = XDocument.Parse(
            "<Directives><Application><Assembly Name=\"serf\" /><Assembly Name=\"Serf.Core\" /></Application></Directives>");
        XDocument members = XDocument.Parse(
            "<Directives><Application><Assembly Name=\"serf\" Dynamic=\"Required All\" /></Application></Directives>");

        Assert.Equal("serf, Serf.Core", RootedIn(directives));
        Assert.Equal("serf Required All", RootedIn(members));
    }

    private static string RootedIn(XDocument directives)
    {
        return string.Join(", ", directives.Descendants()
            .Where(element => element.Name.LocalName is not "Directives" and not "Application" and not "Library")
            .Select(element => string.Join(' ', element.Attributes().Select(attribute => attribute.Value))));
    }

    private static SourceFile Core(string path, string text) => new($"src/Serf.Gossip/{path}", text);

    private static void AssertTidy(IEnumerable<string> complaints)
    {
        string all = string.Join('\n', complaints);
        Assert.True(all.Length == 0, all);
    }
}
