using System;
using System.Collections.Generic;
using Serf.Cluster;
using Serf.Cluster.Marks;
using Serf.Deploys.Runs;
using Serf.Primitives;
using Serf.Primitives.Text;
using Xunit;

namespace Serf.Deploys.Tests.Rollouts;

/// <summary>Offers versions to one node, which starts with none. <c>testdata/README.md</c> has the input.</summary>
public sealed class VersionExampleTests
{
    private static readonly ByteString _name = ByteString.FromText("app");
    private static readonly HealthWait _check = new("check", NodeReturn.None, TimeSpan.FromMinutes(1));

    public static TheoryData<string> Files => ExampleFile.In("versions");

    [Theory]
    [MemberData(nameof(Files))]
    public void The_node_decides_as_in_the_examples(string file) => ExampleFile.Check(file, Run);

    private static List<string> Run(List<ExampleLine> lines)
    {
        bool isDeploy = lines[0].Command == "deploy";
        KeptName name = new(_name, 0, IsDeleted: false);
        NodeVersion have = NodeVersion.None;
        List<string> output = [];
        foreach (ExampleLine line in lines[1..])
        {
            ulong serial = line.Number("serial");
            name = line.Command switch
            {
                "record" => name with { Latest = serial, IsDeleted = false, Cutoff = line.Number("time") },
                "deletion" => name with { Latest = serial, IsDeleted = true, DeletedAt = serial },
                _ => name,
            };
            name = name with { Newest = Math.Max(name.Newest, serial) };
            have = have.Since(name.DeletedAt);
            if (line.Command is "deletion" or "attempt")
            {
                continue;
            }

            UserEvent offered = EventOf(line, isDeploy);
            if (line.Command == "record")
            {
                name = name with { KeptContent = ContentHash.OfVersion(offered) };
            }

            VersionDecision decision = VersionRules.Decide(have, name, OfferOf(line, offered));
            output.Add($"{line.Command} {line.Words[1]}: {decision}");
            if (decision is VersionDecision.Run or VersionDecision.Retry && !offered.IsKeptRecord)
            {
                have = have.Begin(serial);
                have = line.Has("fails") ? have.Fail(offered, mayRepeat: !line.Has("no-repeat")) : have.Succeed(offered);
                have = have with { HasFailedCheck = line.Has("check") };
                have.Verify();
            }
        }

        return output;
    }

    private static VersionOffer OfferOf(ExampleLine line, UserEvent offered) => new(offered)
    {
        IsSelected = !line.Has("unselected"),
        HasListedSigner = _ => !line.Has("unlisted"),
        IsFurtherAttempt = line.Has("second-attempt"),
        IsRepeat = line.Has("-retry"),
        LacksReturn = line.Has("owes-restart"),
        IsErased = line.Has("erased"),
        IsOvertaken = line.Has("overtaken"),
    };

    private static UserEvent EventOf(ExampleLine line, bool isDeploy)
    {
        byte[] payload = ByteText.ToBytes(line.Words[1]);
        if (line.Command == "plain")
        {
            return new(line.Number("time"), _name, payload, coalesce: false);
        }

        EventTarget target = EventTarget.Of(line.Command == "record" ? [] : [ByteString.FromText("web1")], [])
            .With(new KeepMark(line.Command == "batch" ? KeepStep.Batch : KeepStep.Record, line.Number("serial")))
            .With(new KeptDetails { Label = isDeploy ? line.Words[1] : "", IsForced = line.Has("-force"), Health = _check });
        if (isDeploy)
        {
            target = target.With(new RemoteCommand(60));
        }

        return new(1, target.AddTo(_name), payload, coalesce: false);
    }
}
