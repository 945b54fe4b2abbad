using System;
using System.Buffers;
using System.Buffers.Text;
using System.Collections.Generic;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using System.Text;
using Serf.Agent.Configuration;
using Serf.Cluster;
using Serf.Cluster.Handlers;
using Serf.Deploys;
using Serf.Deploys.Agent;
using Serf.Formats.Json;
using Serf.Jobs;
using Serf.Jobs.Handlers;
using Serf.Linux.Interop;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Setup.Agent;

namespace Serf.Agent.Handlers;

/// <summary>
/// The environment of a handler (docs/event-handlers.md#variables): the agent's own variables, and
/// <c>SERF_</c> variables with the event. The memory is reused for each run. One thread at a time.
/// </summary>
internal sealed unsafe class HandlerEnvironment
{
    /// <summary>The variable from which commands read the address of their agent.</summary>
    public const string AddressVariable = "SERF_RPC_ADDR";

    // Lets the agent keep a strict umask for its own files. The drop-in of -root sets it.
    private const string UmaskVariable = "SERF_HANDLER_UMASK";

    // A handler does not inherit these variables: they describe another event, name the agent's own event
    // store, or let a process report to the service manager in the agent's name.
    private static readonly byte[][] _ownedNames =
    [
        "SERF_EVENT"u8.ToArray(), "SERF_SELF_NAME"u8.ToArray(), "SERF_SELF_ROLE"u8.ToArray(),
        "SERF_USER_EVENT"u8.ToArray(), "SERF_USER_LTIME"u8.ToArray(),
        "SERF_EVENT_ID"u8.ToArray(), "SERF_EVENT_ATTEMPT"u8.ToArray(), "SERF_EVENT_TIME"u8.ToArray(),
        "SERF_QUERY_NAME"u8.ToArray(), "SERF_QUERY_LTIME"u8.ToArray(), "SERF_SENDER"u8.ToArray(),
        "SERF_SIGNER"u8.ToArray(), "SERF_RETRY_SIGNER"u8.ToArray(), "SERF_FILE"u8.ToArray(),
        "SERF_DEPLOY_NAME"u8.ToArray(), "SERF_DEPLOY_VERSION"u8.ToArray(), "SERF_ANSWER_IDS"u8.ToArray(),
        "SERF_PAYLOAD_SIZE"u8.ToArray(),
        "NOTIFY_SOCKET"u8.ToArray(), "WATCHDOG_USEC"u8.ToArray(), "WATCHDOG_PID"u8.ToArray(),

        Encoding.ASCII.GetBytes(AgentOptions.EventStoreVariable),
        Encoding.ASCII.GetBytes(DeployStep.Variable),

        // Secrets of the agent.
        Encoding.ASCII.GetBytes(AgentSecrets.KeyVariable),
        Encoding.ASCII.GetBytes(TokenAdmission.TokenVariable),
        Encoding.ASCII.GetBytes(TokenAdmission.FileVariable),
        "SERF_SIGN_PASSPHRASE"u8.ToArray(),
    ];

    private static readonly byte[] _settingPrefix = Encoding.ASCII.GetBytes(ConfigVariables.Prefix);

    // On the pinned heap, because the C library gets pointers into these arrays.
    private readonly byte[] _inherited;
    private readonly int[] _inheritedOffsets;
    private byte[] _own = NewPinned(1024);
    private int _ownSize;
    private readonly List<int> _ownOffsets = [];
    private nint[] _pointers = GC.AllocateUninitializedArray<nint>(64, pinned: true);
    private int _count;

    /// <param name="inherited">Variables of the agent as <c>NAME=value</c>. For a duplicate name, the first
    /// entry wins.</param>
    /// <param name="rpcAddress">For <see cref="AddressVariable"/>, unless the agent has a value; empty for
    /// none.</param>
    public HandlerEnvironment(IEnumerable<byte[]> inherited, string rpcAddress = "")
    {
        List<byte[]> entries = [.. inherited];
        if (rpcAddress.Length > 0)
        {
            byte[] empty = ByteText.ToBytes(AddressVariable + "=");
            entries.RemoveAll(entry => entry.AsSpan().SequenceEqual(empty));
            entries.Add(ByteText.ToBytes($"{AddressVariable}={rpcAddress}"));
        }

        HashSet<ByteString> names = new(ByteString.Comparer);
        List<byte[]> kept = [];
        int size = 0;
        foreach (byte[] entry in entries)
        {
            if (!IsOwned(NameOf(entry)) && names.Add(ByteString.Copy(NameOf(entry))))
            {
                kept.Add(entry);
                size += entry.Length + 1;
            }
        }

        _inherited = NewPinned(size);
        _inheritedOffsets = new int[kept.Count];
        int offset = 0;
        for (int index = 0; index < kept.Count; index++)
        {
            _inheritedOffsets[index] = offset;
            kept[index].CopyTo(_inherited, offset);
            offset += kept[index].Length;
            _inherited[offset++] = 0;
        }
    }

    /// <summary>The umask of handlers and workers; null for the agent's.</summary>
    public string? Umask { get; private init; }

    /// <summary>Number of variables.</summary>
    public int Count => _count;

    /// <summary>The variables for <c>execve</c>. Valid until the next <see cref="TryBuild"/>.</summary>
    public byte** Block => (byte**)AddressOf(_pointers);

    /// <summary>Uses the variables that this process was started with.</summary>
    public static HandlerEnvironment OfThisProcess(string rpcAddress = "") => new(EntriesOfThisProcess(), rpcAddress)
    {
        Umask = Environment.GetEnvironmentVariable(UmaskVariable) is { Length: > 0 } umask ? umask : null,
    };

    /// <summary>The variables that this process was started with, as <c>NAME=value</c>.</summary>
    public static List<byte[]> EntriesOfThisProcess()
    {
        List<byte[]> entries = [];
        byte** environment = Libc.GetEnvironment();
        for (byte** entry = environment; entry != null && *entry != null; entry++)
        {
            entries.Add(MemoryMarshal.CreateReadOnlySpanFromNullTerminated(*entry).ToArray());
        }

        Libc.FreeEnvironment(environment);
        return entries;
    }

    /// <summary>Returns a variable as <c>NAME=value</c>.</summary>
    public ReadOnlySpan<byte> Entry(int index) =>
        MemoryMarshal.CreateReadOnlySpanFromNullTerminated((byte*)_pointers[index]);

    /// <returns>False if a value has a NUL byte, which would end it.</returns>
    /// <param name="withEvent">False for a program that receives the event another way.</param>
    public bool TryBuild(HandlerInvocation invocation, bool withEvent = true)
    {
        _ownSize = 0;
        _ownOffsets.Clear();
        bool valid = (!withEvent || AddText("SERF_EVENT="u8, invocation.Event.Kind.Label()))
            && Add("SERF_SELF_NAME="u8, invocation.SelfName.Span)
            && Add("SERF_SELF_ROLE="u8, invocation.SelfTags["role"u8].Span)
            && (withEvent ? AddEvent(invocation) : Add(WorkerAnswer.Variable, "1"u8))
            && (!withEvent || invocation.Event.Admission?.Signer is not { } signer
                || Add("SERF_SIGNER="u8, ByteText.ToBytes(signer.Name)))
            && (!withEvent || invocation.Retry?.Signer is not { } retrier
                || Add("SERF_RETRY_SIGNER="u8, ByteText.ToBytes(retrier.Name)));

        // The variables from here on replace inherited ones.
        int firstTag = _ownOffsets.Count;
        if (withEvent && invocation.Event is UserEvent { Trace: { } trace })
        {
            valid &= AddText("TRACEPARENT="u8, trace);
        }

        foreach (KeyValuePair<ByteString, ByteString> tag in invocation.SelfTags.Entries)
        {
            valid = valid && AddTag(tag.Key.Span, tag.Value.Span, firstTag);
        }

        if (valid)
        {
            Link(firstTag);
        }

        return valid;
    }

    private static byte[] NewPinned(int size) => GC.AllocateUninitializedArray<byte>(size, pinned: true);

    // Only for arrays on the pinned heap.
    private static nint AddressOf<T>(T[] array)
        where T : unmanaged => (nint)Unsafe.AsPointer(ref MemoryMarshal.GetArrayDataReference(array));

    private static ReadOnlySpan<byte> NameOf(ReadOnlySpan<byte> entry)
    {
        int end = entry.IndexOf((byte)'=');
        return end < 0 ? entry : entry[..end];
    }

    private static bool IsOwned(ReadOnlySpan<byte> name)
    {
        foreach (byte[] owned in _ownedNames)
        {
            if (name.SequenceEqual(owned))
            {
                return true;
            }
        }

        return name.StartsWith(_settingPrefix);
    }

    private bool AddEvent(HandlerInvocation invocation) => (invocation.CheckedVersion ?? invocation.Event) switch
    {
        UserEvent user => Add("SERF_USER_EVENT="u8, user.Name.Span)
            && AddNumber("SERF_USER_LTIME="u8, user.LamportTime)
            && (DeployStep.TextOf(user) is not { } step || AddText("SERF_DEPLOY_STEP="u8, step))
            && AddSender(user.Sender.Span)
            && (!user.IsForHandlers || AddPayloadSize(invocation.LargePayload ?? user.Payload))
            && (!user.IsDeploy || AddDeploy(user))
            && (invocation.FilePath is not { } file || Add("SERF_FILE="u8, ByteText.ToBytes(file)))
            && (!invocation.HasAttempts || AddStored(user, invocation.Attempt)),
        QueryEvent query => Add("SERF_QUERY_NAME="u8, query.Name.Span)
            && AddNumber("SERF_QUERY_LTIME="u8, query.LamportTime)
            && AddSender(query.SourceNode.Span)
            && AddPayloadSize(query.Payload),
        _ => true,
    };

    private bool AddPayloadSize(byte[]? payload) => AddNumber("SERF_PAYLOAD_SIZE="u8, (ulong)(payload?.Length ?? 0));

    private bool AddDeploy(UserEvent deploy) =>
        Add("SERF_DEPLOY_NAME="u8, deploy.Name.Span) && AddText("SERF_DEPLOY_VERSION="u8, deploy.Details!.Label);

    // A name that is invalid in a variable must not keep the handler from running.
    private bool AddSender(ReadOnlySpan<byte> name) =>
        name.IsEmpty || name.Contains((byte)0) || Add("SERF_SENDER="u8, name);

    private bool AddStored(UserEvent user, int attempt) =>
        AddText("SERF_EVENT_ID="u8, user.Id.ToString())
        && AddNumber("SERF_EVENT_ATTEMPT="u8, (ulong)attempt)
        && (user.SentAt == 0 || AddText("SERF_EVENT_TIME="u8, Timestamps.Text(user.SentAt)));

    private bool AddText(ReadOnlySpan<byte> name, string value)
    {
        Span<byte> text = stackalloc byte[64];
        return Add(name, text[..Encoding.ASCII.GetBytes(value, text)]);
    }

    private bool AddNumber(ReadOnlySpan<byte> name, ulong value)
    {
        Span<byte> digits = stackalloc byte[20];
        Invariant.Holds(Utf8Formatter.TryFormat(value, digits, out int size));
        return Add(name, digits[..size]);
    }

    private bool Add(ReadOnlySpan<byte> name, ReadOnlySpan<byte> value)
    {
        _ownOffsets.Add(_ownSize);
        Append(name);
        return AppendValue(value);
    }

    private bool AddTag(ReadOnlySpan<byte> key, ReadOnlySpan<byte> value, int firstTag)
    {
        int offset = _ownSize;
        Append("SERF_TAG_"u8);
        AppendTagName(key);
        Append("="u8);
        ReadOnlySpan<byte> name = _own.AsSpan(offset, _ownSize - offset);
        for (int index = firstTag; index < _ownOffsets.Count; index++)
        {
            // Two tags can map to one variable, such as "a-b" and "a_b". The last one in byte order wins.
            if (_own.AsSpan(_ownOffsets[index]).StartsWith(name))
            {
                _ownOffsets.RemoveAt(index);
                break;
            }
        }

        _ownOffsets.Add(offset);
        return AppendValue(value);
    }

    private void AppendTagName(ReadOnlySpan<byte> key)
    {
        Span<byte> one = stackalloc byte[1];
        while (!key.IsEmpty)
        {
            // A byte that is not UTF-8 counts as one character.
            bool valid = Rune.DecodeFromUtf8(key, out Rune rune, out int size) == OperationStatus.Done;
            key = key[(valid ? size : 1)..];
            one[0] = valid ? VariableCharacter(rune.Value) : (byte)'_';
            Append(one);
        }
    }

    // Upper case; other characters become "_". Only two letters beyond ASCII have an upper case in ASCII: the
    // dotless i and the long s.
    private static byte VariableCharacter(int rune) => rune switch
    {
        >= 'a' and <= 'z' => (byte)(rune - 'a' + 'A'),
        (>= 'A' and <= 'Z') or (>= '0' and <= '9') or '_' => (byte)rune,
        0x131 => (byte)'I',
        0x17f => (byte)'S',
        _ => (byte)'_',
    };

    private bool AppendValue(ReadOnlySpan<byte> value)
    {
        Append(value);
        Append([0]);
        return !value.Contains((byte)0);
    }

    private void Append(ReadOnlySpan<byte> bytes)
    {
        if (_own.Length - _ownSize < bytes.Length)
        {
            byte[] larger = NewPinned(Math.Max(2 * _own.Length, _ownSize + bytes.Length));
            _own.AsSpan(0, _ownSize).CopyTo(larger);
            _own = larger;
        }

        bytes.CopyTo(_own.AsSpan(_ownSize));
        _ownSize += bytes.Length;
    }

    private void Link(int firstTag)
    {
        int most = _inheritedOffsets.Length + _ownOffsets.Count + 1;
        if (_pointers.Length < most)
        {
            _pointers = GC.AllocateUninitializedArray<nint>(2 * most, pinned: true);
        }

        _count = 0;
        foreach (int offset in _inheritedOffsets)
        {
            if (!IsReplaced(offset, firstTag))
            {
                _pointers[_count++] = AddressOf(_inherited) + offset;
            }
        }

        foreach (int offset in _ownOffsets)
        {
            _pointers[_count++] = AddressOf(_own) + offset;
        }

        _pointers[_count] = 0;
    }

    private bool IsReplaced(int inheritedOffset, int firstTag)
    {
        ReadOnlySpan<byte> inherited = _inherited.AsSpan(inheritedOffset);
        if (!inherited.StartsWith("SERF_TAG_"u8) && !inherited.StartsWith("TRACEPARENT="u8))
        {
            return false;
        }

        ReadOnlySpan<byte> name = NameOf(inherited[..inherited.IndexOf((byte)0)]);
        for (int index = firstTag; index < _ownOffsets.Count; index++)
        {
            if (NameOf(_own.AsSpan(_ownOffsets[index])).SequenceEqual(name))
            {
                return true;
            }
        }

        return false;
    }
}
