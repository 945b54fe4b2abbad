using System;
using System.Collections.Generic;
using Serf.Primitives;
using Serf.Wire.Codec;

namespace Serf.Rpc.Protocol;

/// <summary>Body of <c>invite</c>. Without uses and without an ID to cancel, it only asks for the list.</summary>
/// <param name="Uses">The nodes that a new invite admits.</param>
/// <param name="Address">Where new nodes reach the agent; empty for its advertised address.</param>
/// <param name="Cancel">The ID of an invite.</param>
internal record struct InviteRequest(int Uses, TimeSpan Expires, string Address, string Cancel) : IRecord
{
    /// <summary>The nodes that join with the new invite are ephemeral.</summary>
    public bool IsEphemeral { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Address = fields.Text(2, "Address"u8, Address);
        Cancel = fields.Text(3, "Cancel"u8, Cancel);
        IsEphemeral = fields.Flag(4, "Ephemeral"u8, IsEphemeral);
        Expires = fields.Duration(1, "Expires"u8, Expires);
        Uses = fields.Number(0, "Uses"u8, Uses);
    }
}

/// <summary>Reply to <c>invite</c>.</summary>
/// <param name="Token">Empty unless an invite was made. The list then has only that one.</param>
internal record struct InviteReply(string Token, IReadOnlyList<InviteState> Invites) : IRecord
{
    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Invites = fields.Records(1, "Invites"u8, Invites);
        Token = fields.Text(0, "Token"u8, Token);
    }
}

/// <param name="State"><c>open</c>, <c>used</c>, <c>expired</c> or <c>canceled</c>.</param>
/// <param name="ExpiresAt">Milliseconds since 1970.</param>
/// <param name="Admitted">The names of the nodes that have used it.</param>
internal record struct InviteState(
    string Id, string State, long ExpiresAt, int Uses, IReadOnlyList<ByteString> Admitted) : IRecord
{
    public static int EntryCountMax => Limits.RpcListCountMax;

    public bool IsEphemeral { get; set; }

    void IRecord.Visit<TFields>(ref TFields fields)
    {
        Admitted = fields.Texts(4, "Admitted"u8, Admitted);
        IsEphemeral = fields.Flag(5, "Ephemeral"u8, IsEphemeral);
        ExpiresAt = fields.Number(2, "ExpiresAt"u8, ExpiresAt);
        Id = fields.Text(0, "ID"u8, Id);
        State = fields.Text(1, "State"u8, State);
        Uses = fields.Number(3, "Uses"u8, Uses);
    }
}
