using System;
using System.Collections.Generic;
using System.IO;
using System.Linq;
using System.Text;
using Serf.Compare.Agents;
using Serf.Compare.Measures;
using Serf.Compare.Report;

namespace Serf.Compare.Commands;

/// <summary>Eight nodes each print a different text of 10 MB, which is compared with what the client prints.</summary>
internal sealed class LargeOutput : ICommandPart
{
    private const int Size = 10_000_000;
    private const int LineSizeMax = 160;

    private static readonly Figure _run = new("10 MB from each of 8 nodes: `serf run`", "ms");
    private static readonly Figure _clush = new("the same: clush, open connections", "ms");
    private static readonly Figure _pssh = new("the same: pssh, open connections, into a file for each node", "ms");
    private static readonly Figure _ratio = new("the same: `serf run` divided by clush", "", new Goal(GoalKind.AtMost, 1));
    private static readonly Figure _intact = Figure.All("the same: outputs of `serf run` that are intact in all rounds");

    public string Name => "bytes";

    public IReadOnlyList<Figure> Figures => [_run, _clush, _pssh, _ratio, _intact];

    public void CheckMachine() => Array.ForEach([SshTool.Clush, SshTool.Pssh], static tool => tool.Require());

    public void Run(CommandCluster cluster, Round round, int roundCount)
    {
        string[] names = [.. cluster.Few.Select(static node => node.Name)];
        string[] targets = SshServer.Targets(names.Length);
        byte[][] texts = [.. Enumerable.Range(0, names.Length).Select(Text)];
        for (int index = 0; index < names.Length; index++)
        {
            File.WriteAllBytes(cluster.PathOf(names[index]), texts[index]);
            File.CreateSymbolicLink(cluster.PathOf(targets[index]), names[index]);
        }

        using SshServer server = new();
        _ = SshTool.Clush.TimeTrue(server, targets.Length);
        string[] run = cluster.Client("run", [.. cluster.FewFlags, "--", $"cat {cluster.PathOf("$SERF_SELF_NAME")}"]);

        // The third word is the address of the server.
        string command = $"set -- $SSH_CONNECTION; cat {cluster.PathOf("$3")}";
        string[] clush = SshTool.Clush.Words(server, targets, command);
        string[] pssh = SshTool.Pssh.Words(server, targets, "-o", cluster.PathOf("pssh"), command);
        byte[] buffer = new byte[2 * Size * names.Length];
        Array.Fill(buffer, (byte)1);
        int intactCount = 0;
        for (int number = 0; number < roundCount; number++)
        {
            cluster.Rest();
            intactCount += IntactCount(Time(run, buffer, round, _run), names, " | ", texts);
            cluster.Rest();
            _ = Time(pssh, buffer, round, _pssh);
            bool isWhole = targets.All(target => new FileInfo(cluster.PathOf($"pssh/{target}")).Length == Size);
            Directory.Delete(cluster.PathOf("pssh"), recursive: true);
            if (!isWhole || ((number == 0 || cluster.IsSmall)
                && IntactCount(Time(clush, buffer, round, _clush), targets, ": ", texts) != names.Length))
            {
                throw new InvalidOperationException($"{(isWhole ? "clush" : "pssh")} has not delivered the texts.");
            }
        }

        round.Add(_ratio, round.MedianOf(_run) / round.MedianOf(_clush));
        round.Add(_intact, 100.0 * intactCount / (roundCount * names.Length));
    }

    // Lines of printable characters and of random lengths.
    private static byte[] Text(int seed)
    {
        Random random = new(seed);
        byte[] text = random.GetItems([.. Enumerable.Range('!', '~' - '!' + 1).Select(static code => (byte)code)], Size);
        for (int end = Size - 1; end > 0; end -= random.Next(2, LineSizeMax))
        {
            text[end] = (byte)'\n';
        }

        return text;
    }

    private static ReadOnlySpan<byte> Time(string[] words, byte[] buffer, Round round, Figure figure)
    {
        using PipedCommand client = new(words);
        int size = 0;
        while (!client.IsAtEnd)
        {
            size += client.Read(buffer.AsSpan(size));
        }

        if (client.Await() != 0)
        {
            throw new InvalidOperationException($"{figure.Name}: {CommandCluster.EndOf(client.Errors)}");
        }

        round.Add(figure, client.Elapsed.TotalMilliseconds);
        return buffer.AsSpan(0, size);
    }

    /// <returns>The nodes whose lines add up to their text; 0 if a line belongs to no node.</returns>
    private static int IntactCount(ReadOnlySpan<byte> output, string[] names, string separator, byte[][] texts)
    {
        byte[][] prefixes = [.. names.Select(name => Encoding.UTF8.GetBytes(name + separator))];
        MemoryStream[] shown = [.. names.Select(static _ => new MemoryStream(Size))];
        while (!output.IsEmpty)
        {
            int node = 0;
            while (node < names.Length && !output.StartsWith(prefixes[node]))
            {
                node++;
            }

            int end = output.IndexOf((byte)'\n') + 1;
            if (node == names.Length || end == 0)
            {
                return 0;
            }

            shown[node].Write(output[prefixes[node].Length..end]);
            output = output[end..];
        }

        return texts.Where((text, node) => shown[node].ToArray().AsSpan().SequenceEqual(text)).Count();
    }
}
