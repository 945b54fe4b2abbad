using System;
using System.Collections.Generic;
using Serf.Cluster.Members;
using Serf.Formats.Json;
using Serf.Primitives;
using Serf.Wire.Messages;

namespace Serf.Cli.Formatting;

/// <summary>Lists of members as commands print them, ordered by name.</summary>
internal static class MemberList
{
    /// <summary>One line per member, or a JSON object. Ends with a newline.</summary>
    /// <param name="members">Sorted in place.</param>
    /// <param name="isDetailed">Adds versions, and when and why a member failed or left.</param>
    /// <param name="hasLifetimes">Marks stopped and ephemeral members.</param>
    public static string Format(
        List<RpcMember> members, bool isJson, bool isDetailed = false, bool hasLifetimes = false)
    {
        members.Sort(static (left, right) => left.Name.CompareTo(right.Name));
        members = members.ConvertAll(member => member with
        {
            Release = isDetailed ? member.Release : "",
            Since = isDetailed && member.Reason.Length > 0 ? member.Since : 0,
            Reason = isDetailed ? member.Reason : "",
            Lifetime = hasLifetimes ? member.Lifetime : NodeLifetime.Unspecified,
        });
        return isJson
            ? Json(members)
            : OutputFormat.Trimmed(OutputFormat.Columns(members.ConvertAll(member => Row(member, isDetailed))));
    }

    /// <summary>All tags of a member: <c>dc=eu,role=web</c>.</summary>
    /// <param name="show">Formats a key or value; null to leave them unchanged.</param>
    public static string TextOf(Tags tags, Converter<ByteString, string>? show = null)
    {
        show ??= static text => text.ToString();
        List<string> texts = [];
        foreach ((ByteString key, ByteString value) in tags.Entries)
        {
            texts.Add($"{show(key)}={show(value)}");
        }

        return string.Join(',', texts);
    }

    private static string Json(List<RpcMember> members)
    {
        JsonWriter json = new JsonWriter(isIndented: true).BeginObject();
        if (members.Count == 0)
        {
            json.Key("members"u8).Literal("null"u8);
        }
        else
        {
            MemberJson.WriteAll(members, json);
        }

        return json.EndObject() + "\n";
    }

    private static string[] Row(RpcMember member, bool isDetailed)
    {
        List<string> row =
            [member.Name.ToString(), member.Address.ToString(), member.Status, TextOf(member.Tags)];
        if (isDetailed)
        {
            row.Add($"Protocol Version: {member.Versions.DelegateCur}");
            row.Add(
                $"Available Protocol Range: [{member.Versions.DelegateMin}, {member.Versions.DelegateMax}]");
        }

        // HashiCorp Serf agents do not report the release.
        if (member.Release.Length > 0)
        {
            row.Add("Serf.Native: " + member.Release);
        }

        if (member.Reason.Length > 0)
        {
            row.Add($"Since: {Timestamps.Text(member.Since)}");
            row.Add("Reason: " + member.Reason);
        }

        // The mark comes last, so that the other columns keep their places.
        if (member.Lifetime == NodeLifetime.Ephemeral || (member.IsExpected && member.Status != "failed"))
        {
            row.Add(member.Lifetime == NodeLifetime.Ephemeral ? "(ephemeral)" : "(stopped)");
        }

        return [.. row];
    }
}
