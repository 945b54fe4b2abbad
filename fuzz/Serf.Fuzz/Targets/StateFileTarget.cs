using System;
using System.Collections.Generic;
using System.Linq;
using Serf.Cluster.Members;
using Serf.Cluster.Persistence;
using Serf.Deploys.Kept;
using Serf.Deploys.Records;
using Serf.Fuzz.Engine;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Simulation.Stores;
using Serf.Wire.Messages;

namespace Serf.Fuzz.Targets;

/// <summary>
/// The files that are replaced whole. The first byte chooses members, removed keys, kept events or rollouts, and
/// whether the rest is the file or gets a valid checksum. A later version stays, damaged bytes are kept, and what was
/// read can be written and read again.
/// A node starts from each file of members, and writes an intact one.
/// </summary>
internal sealed class StateFileTarget : FuzzTarget
{
    private const string Name = NodeFixture.MembersFile;
    private const byte Members = 0;
    private const byte Keys = 1;
    private const byte Kept = 2;
    private const byte Rollouts = 3;
    private const byte WrapMark = 4;

    private static readonly FileFormat[] _formats =
        [new MemberFormat(), new KeyListFormat("keys-"), KeptTable.Format, RecordTable.Format];

    public override IEnumerable<byte[]> Seeds()
    {
        ByteString name = ByteString.FromText("gone");
        Tags tags = Tags.From([new(ByteString.FromText("role"), name)]);
        byte[] members = new StoredMembers
        {
            WrittenAt = 1_800_000_000_000,
            OwnTags = [new(tags, 1, ulong.MaxValue)],
            Entries = [new(name, new GoneMember(tags, 3) { Lifetime = NodeLifetime.Lasting }, 0, 7)],
            Lost = [new(ByteString.FromText("lost"), 1_799_999_999_000, NodeLifetime.Lasting)],
            OwnNames = [ByteString.FromText("former")],
            Place = 6,
            Removals = [1, (byte)'r', 9, 1, 1],
        }.Encode();
        KeyList keys = new(FileContent.Missing, countMax: 4);
        keys.Add(new byte[32]);
        KeptTable table = new();
        table.Use(name)!.Label = "v1";
        RecordTable records = new() { Boot = "boot" };
        records.Use(name).Run = new RecordedRun { Event = RolloutTarget.Batch, State = RecordState.Unchecked, Deadline = 9 };
        (byte, byte[])[] bodies = [(Members, members), (Keys, keys.Body!), (Kept, table.Encode()), (Rollouts, records.Encode())];
        foreach ((byte kind, byte[] body) in bodies)
        {
            yield return [kind, .. _formats[kind].Wrap(body)];
            yield return [(byte)(kind | WrapMark), .. body];
        }

        // Files of the releases 1.18 and 1.19.
        yield return [Members, .. Convert.FromHexString("0180A0F1C2B1340000026E320000")];
        yield return [Members, .. Convert.FromHexString("0180A0F1C2B1340000026E3200000000000001070000016401026E300500026E33093C01")];
        yield return [Keys, .. "keys-1\n"u8, .. keys.Body!];
    }

    public override void Run(ReadOnlySpan<byte> input)
    {
        if (input.IsEmpty)
        {
            return;
        }

        int kind = input[0] % WrapMark % _formats.Length;
        byte[] bytes = (input[0] & WrapMark) == 0 ? input[1..].ToArray() : _formats[kind].Wrap(input[1..]);
        MemoryDirectory folder = new() { Files = { [Name] = bytes } };
        StateFile file = new(folder, Name, _formats[kind]);
        FileContent content;
        try
        {
            content = file.Read();
        }
        catch (SerfException)
        {
            FuzzException.Check(_formats[kind].VersionOf(bytes) > 1, "a file of no later version is refused");
            return;
        }

        FuzzException.Check(!content.IsDamaged || content.Body.Length == 0, "a damaged file yields something");
        switch (kind)
        {
            case Members:
                NodeFixture node = new(layers: 0, members: folder);
                node.Wait(TimeSpan.FromSeconds(1));
                node.Check();
                break;
            case Keys:
                KeyList keys = new(content, countMax: 4);
                FuzzException.Check(!content.IsDamaged || keys.Has(new byte[32]), "a removed key may return");
                file.Replace(keys.Body);
                break;
            case Rollouts:
                RecordTable records = RecordTable.Decode(content.Body);
                records.Verify();
                byte[] body = records.Encode();
                FuzzException.Check(RecordTable.Decode(body).Slots.Count == records.Slots.Count, "a record is lost");
                file.Replace(body);
                break;
            default:
                KeptTable table = new();
                table.Load(content.Body);
                file.Replace(table.Encode());
                break;
        }

        FuzzException.Check(!file.Read().IsDamaged, "a file is damaged as soon as it is written");
        byte[]? copy = folder.Files.GetValueOrDefault(Name + StateFile.DamagedSuffix);
        FuzzException.Check(content.IsDamaged == (copy?.SequenceEqual(bytes) == true), "damaged bytes are not kept");
    }
}
