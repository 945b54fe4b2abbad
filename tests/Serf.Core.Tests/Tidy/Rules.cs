using System;
using System.Collections.Generic;
using System.Linq;
using System.Text.RegularExpressions;
using Serf.Fixtures;

namespace Serf.Core.Tests.Tidy;

/// <summary>
/// The rules of the style guide that can be checked. Each gives complaints of the form "path:line: what".
/// </summary>
internal static partial class Rules
{
    public const int LineWidthMax = 120;
    public const int MemberLineCountMax = 70;

    /// <summary>Files that may hold fields of one object.</summary>
    public const int StateFileCountMax = 3;

    /// <summary>The directories whose code runs for each packet or event.</summary>
    public static readonly string[] PathOfPackets =
    [
        "src/Serf.Gossip/Wire/", "src/Serf.Gossip/Swim/", "src/Serf.Cluster/Gossip/", "src/Serf.Cluster/Events/",
        "src/Serf.Cluster/Delivery/", "src/Serf.Cluster/Store/Pipeline/", "src/Serf/Host/", "src/Serf/Net/Sockets/",
    ];

    public static IEnumerable<string> LongLines(SourceFile file)
    {
        return ByLine(file.Lines, file, line => line.Length > LineWidthMax ? $"{line.Length} columns" : null);
    }

    public static IEnumerable<string> LongMembers(SourceFile file)
    {
        return MemberScan.BodiesOf(file)
            .Where(body => body.LineCount > MemberLineCountMax)
            .Select(body => $"{file.Path}:{body.FirstLine}: {body.LineCount} lines: {body.Header}");
    }

    public static IEnumerable<string> ForbiddenWords(SourceFile file)
    {
        return ByLine(file.Lines, file, line => MatchIn(Unfinished(), line))
            .Concat(ByLine(file.CodeLines, file, line => MatchIn(UnwantedCode(), line)));
    }

    /// <summary>
    /// An object whose mutable state is in more than three files is several parts in one.
    /// </summary>
    public static IEnumerable<string> ScatteredState(IEnumerable<SourceFile> files)
    {
        return files
            .Where(file => InstanceField().IsMatch(file.Code))
            .SelectMany(file => PartialType().Matches(file.Code).Select(match => match.Groups["name"].Value))
            .GroupBy(name => name)
            .Where(type => type.Count() > StateFileCountMax)
            .Select(type => $"{type.Key}: has fields in {type.Count()} files");
    }

    /// <summary>
    /// What the ahead-of-time compiler cannot keep, or what costs the shipped program too much.
    /// </summary>
    public static IEnumerable<string> HostileApi(SourceFile file)
    {
        return ByLine(file.CodeLines, file, line => MatchIn(Hostile(), line));
    }

    /// <summary>LINQ allocates, and the path of packets and events must not.</summary>
    public static IEnumerable<string> LinqForPackets(SourceFile file)
    {
        bool isOnPath = PathOfPackets.Any(path => file.Path.StartsWith(path, StringComparison.Ordinal));
        return isOnPath ? ByLine(file.CodeLines, file, line => MatchIn(Linq(), line)) : [];
    }

    /// <summary>A discarded condition, or a conditional that assigns a variable to itself, is an <c>if</c>.</summary>
    public static IEnumerable<string> HiddenDecisions(SourceFile file)
    {
        return ByLine(file.CodeLines, file, line => MatchIn(HiddenDecision(), line));
    }

    /// <summary>The namespace is the directory, below the root namespace of the project.</summary>
    public static IEnumerable<string> ScopedNamespaces(SourceFile file)
    {
        string expected = string.Join('.', file.Directories.Prepend(RootNamespaceOf(file)));
        Match match = Namespace().Match(file.Code);
        return match.Success && match.Groups[1].Value == expected
            ? []
            : [$"{file.Path}:1: the namespace must be {expected}, for the whole file"];
    }

    /// <summary>A class that is neither sealed nor static nor abstract in any of its parts, and has no derived class.</summary>
    public static IEnumerable<string> OpenClasses(IReadOnlyList<SourceFile> files)
    {
        HashSet<string> bases =
            [.. files.SelectMany(file => BaseClass().Matches(file.Code)).Select(match => match.Groups["name"].Value)];
        return files
            .SelectMany(file => ClassDeclaration().Matches(file.Code).Select(match => (
                Name: match.Groups["name"].Value,
                Closed: Closing().IsMatch(match.Groups["modifiers"].Value),
                Place: $"{file.Path}:{file.LineOf(match.Index)}: class {match.Groups["name"].Value} is not sealed")))
            .GroupBy(declaration => declaration.Name)
            .Where(parts => !parts.Any(part => part.Closed) && !bases.Contains(parts.Key))
            .Select(parts => parts.First().Place);
    }

    /// <summary>
    /// A file none of whose types, and none of whose extension methods, is named anywhere else.
    /// </summary>
    public static IEnumerable<string> DeadFiles(IReadOnlyList<SourceFile> files)
    {
        Dictionary<string, HashSet<string>> users = [];
        foreach (SourceFile file in files)
        {
            foreach (Match word in Word().Matches(file.Code))
            {
                if (!users.TryGetValue(word.Value, out HashSet<string>? paths))
                {
                    users[word.Value] = paths = [];
                }

                paths.Add(file.Path);
            }
        }

        return files
            .Where(file => !file.Code.Contains("static int Main(", StringComparison.Ordinal))
            .Where(file => !(file.IsOfLibrary && file.Code.Contains("\npublic ", StringComparison.Ordinal)))
            .Where(file => !NamesOf(file).Any(name => users[name].Count > 1))
            .Select(file => $"{file.Path}:1: nothing uses what it declares");
    }

    private static string RootNamespaceOf(SourceFile file)
    {
        if (file.IsOfLibrary)
        {
            return "Serf.Native";
        }

        return file.Project is "Serf.Gossip" or "Serf.Core" or "Serf.Portable" ? "Serf" : file.Project;
    }

    private static IEnumerable<string> NamesOf(SourceFile file)
    {
        IEnumerable<Match> extensionMembers = file.Code.Contains("\n    extension(", StringComparison.Ordinal)
            ? ExtensionMember().Matches(file.Code)
            : [];
        return TypeDeclaration().Matches(file.Code).Concat(Extension().Matches(file.Code)).Concat(extensionMembers)
            .Select(match => match.Groups["name"].Value);
    }

    private static IEnumerable<string> ByLine(string[] lines, SourceFile file, Func<string, string?> complain)
    {
        for (int index = 0; index < lines.Length; index++)
        {
            if (complain(lines[index]) is string complaint)
            {
                yield return $"{file.Path}:{index + 1}: {complaint}";
            }
        }
    }

    private static string? MatchIn(Regex regex, string line)
    {
        Match match = regex.Match(line);
        return match.Success ? match.Value.Trim() : null;
    }

    [GeneratedRegex(@"^    private (?!static|const)[^()=;{]+ _\w+( = [^;]*)?;", RegexOptions.Multiline)]
    private static partial Regex InstanceField();

    [GeneratedRegex(@"\bpartial class (?<name>\w+)")]
    private static partial Regex PartialType();

    [GeneratedRegex(@"\b(TODO|FIXME|HACK|XXX)\b")]
    private static partial Regex Unfinished();

    [GeneratedRegex(@"\bNotImplementedException\b|\bvar\b|^\s*#\s*(end)?region\b")]
    private static partial Regex UnwantedCode();

    [GeneratedRegex(
        @"\bDiagnostics\.Process\b|\bProcess\.Start\b|\bProcessStartInfo\b|\bThreading\.Timer\b|\bnew\s+Timer\b"
        + @"|\bPeriodicTimer\b|\bTask\.Delay\b|\bConcurrentQueue\b|\bBlockingCollection\b|\bDllImport\b|\bdynamic\b"
        + @"|\bRandomNumberGenerator\b|\bSystem\.Reflection\b|\bActivator\.|\bJsonSerializer\b|\bFileSystemWatcher\b")]
    private static partial Regex Hostile();

    [GeneratedRegex(@"^ *_ = .*(&&|\|\|)|^ *(?<name>[\w.]+) = .* \? (\k<name> : |.* : \k<name>;)")]
    private static partial Regex HiddenDecision();

    [GeneratedRegex(@"\bSystem\.Linq\b")]
    private static partial Regex Linq();

    [GeneratedRegex(@"^namespace\s+([\w.]+)\s*;", RegexOptions.Multiline)]
    private static partial Regex Namespace();

    [GeneratedRegex(@"^[ \t]*(?<modifiers>(?:(?:public|internal|private|protected|sealed|static|abstract|partial|unsafe|file"
        + @"|readonly|record)[ \t]+)*)class[ \t]+(?<name>\w+)", RegexOptions.Multiline)]
    private static partial Regex ClassDeclaration();

    [GeneratedRegex(@"\b(sealed|static|abstract)\b")]
    private static partial Regex Closing();

    [GeneratedRegex(@"\bclass \w+(?:\([^)]*\))?\s*: (?<name>\w+)")]
    private static partial Regex BaseClass();

    [GeneratedRegex(
        @"\b(?:class|struct|interface|enum|record|delegate[ \t]+\S+)[ \t]+(?:struct[ \t]+|class[ \t]+)?(?<name>[A-Z]\w*)")]
    private static partial Regex TypeDeclaration();

    [GeneratedRegex(@"\bstatic\b[^;{}=]*?\b(?<name>\w+)(?:<[^>(]*>)?\(\s*(?:ref )?this\b")]
    private static partial Regex Extension();

    [GeneratedRegex(@"^        public [^=(\n]+ (?<name>\w+)(?:\(| =>)", RegexOptions.Multiline)]
    private static partial Regex ExtensionMember();

    [GeneratedRegex(@"\b[A-Za-z_]\w*\b")]
    private static partial Regex Word();
}
