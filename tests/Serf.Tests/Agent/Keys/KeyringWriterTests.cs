using System;
using System.Collections.Concurrent;
using System.Collections.Generic;
using System.Threading;
using Serf.Agent.Keys;
using Serf.Hosts;
using Serf.Primitives;
using Serf.Wire.Crypto;
using Xunit;

namespace Serf.Tests.Agent.Keys;

public sealed class KeyringWriterTests : IDisposable
{
    private static readonly TimeSpan _timeout = TimeSpan.FromSeconds(30);

    private readonly ManualResetEventSlim _isWriting = new(false);
    private readonly ManualResetEventSlim _disk = new(false);
    private readonly BlockingCollection<Action<Instant>> _posted = [];
    private readonly List<string> _answers = [];
    private readonly Keyring _keyring = new();
    private readonly KeyringWriter _writer;
    private string? _error;
    private string _file = "";

    public KeyringWriterTests() => _writer = new KeyringWriter(Write, _posted.Add);

    public void Dispose()
    {
        _isWriting.Dispose();
        _disk.Dispose();
        _posted.Dispose();
    }

    [Theory]
    [InlineData(null)]
    [InlineData("disk full")]
    public void The_caller_does_not_wait_and_the_answer_follows_the_write(string? error)
    {
        _error = error;
        Install(1);
        Assert.True(_isWriting.Wait(_timeout));
        Assert.Empty(_posted);
        Assert.Empty(_answers);

        _disk.Set();
        Assert.True(_posted.TryTake(out Action<Instant>? response, _timeout));
        response(default);

        Assert.Equal([error ?? "saved"], _answers);
        Assert.Equal(KeyringText.Of(_keyring), _file);
    }

    [Fact]
    public void A_change_beyond_the_limit_fails_but_reaches_the_file()
    {
        Install(0);
        Assert.True(_isWriting.Wait(_timeout));
        for (byte number = 1; number <= KeyringWriter.WaitingCountMax + 1; number++)
        {
            Install(number);
        }

        Assert.Equal(["Failed to write keyring file: too many changes wait for the disk"], _answers);
        _disk.Set();
        for (int count = 0; count <= KeyringWriter.WaitingCountMax; count++)
        {
            Assert.True(_posted.TryTake(out _, _timeout));
        }

        Assert.Equal(KeyringText.Of(_keyring), _file);
    }

    private void Install(byte number)
    {
        Assert.True(_keyring.Add([number, .. new byte[15]]));
        _writer.Save(_keyring, (error, _) => _answers.Add(error ?? "saved"), default);
    }

    private string? Write(string text)
    {
        _isWriting.Set();
        _ = _disk.Wait(_timeout);
        _file = text;
        return _error;
    }
}
