using System.Collections.Generic;
using Serf.Cluster.Members;

namespace Serf.Formats.Json;

/// <summary>Members as the HTTP port and the command <c>members</c> represent them in JSON.</summary>
internal static class MemberJson
{
    /// <summary>Adds the key <c>members</c> and its list.</summary>
    public static void WriteAll(IReadOnlyList<RpcMember> members, JsonWriter json)
    {
        json.Key("members"u8).BeginArray();
        for (int index = 0; index < members.Count; index++)
        {
            Begin(members[index], json).EndObject();
        }

        json.EndArray();
    }

    /// <summary>Adds the object of one member, and leaves it open.</summary>
    public static JsonWriter Begin(in RpcMember member, JsonWriter json)
    {
        json.BeginObject();
        json.Text("name"u8, member.Name.Span);
        json.Text("addr"u8, member.Address.ToString());
        json.Number("port"u8, member.Address.Port);
        json.Key("tags"u8).Texts(member.Tags.Entries);
        json.Text("status"u8, member.Status);
        json.Key("protocol"u8).BeginObject();
        json.Number("max"u8, member.Versions.DelegateMax);
        json.Number("min"u8, member.Versions.DelegateMin);
        json.Number("version"u8, member.Versions.DelegateCur);
        json.EndObject();
        if (member.Release.Length > 0)
        {
            json.Text("serf_native"u8, member.Release);
        }

        if (member.Since != 0)
        {
            json.Text("since"u8, Timestamps.Text(member.Since));
        }

        if (member.Reason.Length > 0)
        {
            json.Text("reason"u8, member.Reason);
        }

        AddLifetime(member, json);
        return json;
    }

    /// <summary>Adds <c>lifetime</c> and <c>expected</c> to the object of a member that has a lifetime.</summary>
    public static void AddLifetime(in RpcMember member, JsonWriter json)
    {
        if (member.LifetimeLabel.Length > 0)
        {
            json.Text("lifetime"u8, member.LifetimeLabel).Key("expected"u8).Bool(member.IsExpected);
        }
    }
}
