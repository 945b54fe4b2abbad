using System;
using System.Diagnostics;
using System.Text;
using Serf.Compare.Posix;

namespace Serf.Compare.Rpc;

/// <summary>
/// Sends numbered events over one connection without waiting for each reply, and sends refused ones again.
/// </summary>
internal sealed unsafe class EventSender : IDisposable
{
    /// <summary>
    /// The largest number of requests without a reply. It keeps the agent busy and fits the socket buffers.
    /// </summary>
    public const int WindowCount = 512;

    private const int WindowCountLeast = 8;

    /// <summary>The pause after a refusal.</summary>
    private static readonly TimeSpan _pause = TimeSpan.FromMilliseconds(5);

    private readonly RpcClient _client;
    private readonly byte[] _output = GC.AllocateArray<byte>(WindowCount * EventCall.Size, pinned: true);
    private readonly byte[] _input = GC.AllocateArray<byte>(1 << 16, pinned: true);
    private readonly int[] _refused = new int[WindowCount];
    private int _refusedCount;
    private long _refusedAt;
    private int _window = WindowCount;
    private int _outputSize;
    private int _inputSize;

    /// <param name="client">The connection, which the sender closes.</param>
    public EventSender(RpcClient client) => _client = client;

    public int Descriptor => _client.Descriptor;

    /// <summary>Payloads are filled with random bytes instead of zeros.</summary>
    public bool Scrambles { get; init; }

    /// <summary>The name of the events, of three ASCII letters.</summary>
    public string Name { get; init; } = "cmp";

    /// <summary>The number of accepted events.</summary>
    public int AcceptedCount { get; private set; }

    /// <summary>The number of refusals.</summary>
    public int RefusalCount { get; private set; }

    /// <summary>The last error of the agent.</summary>
    public string Refusal { get; private set; } = "";

    /// <summary>The number of requests without a reply, including refused ones that must be sent again.</summary>
    public int OpenCount { get; private set; }

    /// <summary>Refused events are sent first.</summary>
    public bool CanSend => OpenCount < _window && _refusedCount == 0;

    public bool HasOutput => _outputSize > 0;

    public void Reset()
    {
        AcceptedCount = 0;
        RefusalCount = 0;
        Refusal = "";
        _window = WindowCount;
    }

    /// <summary>Adds an event to the next packet. <see cref="CanSend"/> says whether there is room.</summary>
    public void Add(uint mark, int number)
    {
        OpenCount++;
        Put(mark, number);
    }

    /// <summary>Adds refused events to the next packet once the pause has passed.</summary>
    public void AddRefused(uint mark)
    {
        if (_refusedCount == 0 || Stopwatch.GetElapsedTime(_refusedAt) < _pause)
        {
            return;
        }

        int unanswered = OpenCount - _refusedCount;
        for (int room = _window - unanswered; room > 0 && _refusedCount > 0; room--)
        {
            _refusedCount--;
            Put(mark, _refused[_refusedCount]);
        }
    }

    public void Flush()
    {
        if (_outputSize == 0)
        {
            return;
        }

        fixed (byte* output = _output)
        {
            const int Flags = Libc.DontWait | Libc.NoSignal;
            int sent = Math.Max(0, (int)Libc.Send(Descriptor, output, (nuint)_outputSize, Flags));
            _output.AsSpan(sent, _outputSize - sent).CopyTo(_output);
            _outputSize -= sent;
        }
    }

    /// <summary>Reads the replies that have arrived.</summary>
    public void Read()
    {
        int count;
        fixed (byte* free = &_input[_inputSize])
        {
            count = (int)Libc.Receive(Descriptor, free, (nuint)(_input.Length - _inputSize), Libc.DontWait);
        }

        if (count == 0)
        {
            throw new InvalidOperationException("The agent has closed the connection that events are sent over.");
        }

        _inputSize += Math.Max(0, count);
        int start = 0;
        while (EventCall.TryTakeReply(
            _input.AsSpan(start, _inputSize - start), out int size, out int number, out ReadOnlySpan<byte> error))
        {
            start += size;
            Settle(number, error);
        }

        _input.AsSpan(start, _inputSize - start).CopyTo(_input);
        _inputSize -= start;
    }

    public void Dispose() => _client.Dispose();

    private void Put(uint mark, int number)
    {
        EventCall.Write(_output.AsSpan(_outputSize), mark, number);
        EventCall.Rename(_output.AsSpan(_outputSize), Name);
        _outputSize += EventCall.Size;
        if (Scrambles)
        {
            Parcel.Scramble(_output.AsSpan(_outputSize - Parcel.Size, Parcel.Size));
        }
    }

    private void Settle(int number, ReadOnlySpan<byte> error)
    {
        if (error.IsEmpty)
        {
            AcceptedCount++;
            OpenCount--;
            _window = Math.Min(WindowCount, _window + 1);
            return;
        }

        if (RefusalCount == 0)
        {
            Refusal = Encoding.UTF8.GetString(error);
        }

        // A batch is sent and refused together, so it counts once.
        if (Stopwatch.GetElapsedTime(_refusedAt) >= _pause)
        {
            _window = Math.Max(WindowCountLeast, _window / 2);
            _refusedAt = Stopwatch.GetTimestamp();
        }

        RefusalCount++;
        _refused[_refusedCount++] = number;
    }
}
