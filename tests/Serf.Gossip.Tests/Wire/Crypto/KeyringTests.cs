using System.Collections.Generic;
using Serf.Fixtures;
using Serf.Wire.Crypto;
using Xunit;

namespace Serf.Gossip.Tests.Wire.Crypto;

public sealed class KeyringTests
{
    private static readonly byte[] _first = EncryptionTests.Key(16, 1);
    private static readonly byte[] _second = EncryptionTests.Key(24, 2);
    private static readonly byte[] _third = EncryptionTests.Key(32, 3);

    [Theory]
    [InlineData(0, false)]
    [InlineData(15, false)]
    [InlineData(16, true)]
    [InlineData(17, false)]
    [InlineData(24, true)]
    [InlineData(32, true)]
    [InlineData(33, false)]
    public void A_key_has_one_of_three_sizes(int size, bool isKey)
    {
        Keyring ring = new();
        Assert.Equal(isKey, ring.Add(new byte[size]));
        Assert.Equal(!isKey, ring.IsEmpty);
    }

    [Fact]
    public void A_key_that_is_there_stays_where_it_is()
    {
        Keyring ring = EncryptionTests.Ring(_first, _second, _third, _second, _first);
        Assert.Equal([_first, _second, _third], KeysOf(ring));
    }

    // Compared with each other they would take half a minute.
    [Fact]
    public void A_hundred_thousand_keys_take_no_longer_than_their_number()
    {
        Keyring ring = new();
        long start = System.Environment.TickCount64;
        for (int number = 0; number < 100_000; number++)
        {
            Assert.True(ring.Add(System.BitConverter.GetBytes((System.UInt128)number)));
        }

        Assert.Equal(100_000, ring.Count);
        Assert.InRange(System.Environment.TickCount64 - start, 0, 10_000);
    }

    [Fact]
    public void A_key_that_was_removed_can_be_added_again()
    {
        Keyring ring = EncryptionTests.Ring(_first, _second);
        ring.Remove(_second);
        Assert.True(ring.Add(_second));
        Assert.True(ring.Add(_second));
        Assert.Equal([_first, _second], KeysOf(ring));
    }

    [Fact]
    public void The_key_used_comes_first_and_the_others_keep_their_order()
    {
        Keyring ring = EncryptionTests.Ring(_first, _second, _third);
        Assert.True(ring.Use(_third));
        Assert.Equal([_third, _first, _second], KeysOf(ring));
        Assert.False(ring.Use(EncryptionTests.Key(16, 9)));
        Assert.Equal([_third, _first, _second], KeysOf(ring));
    }

    [Fact]
    public void All_but_the_primary_key_can_be_removed_and_unknown_ones_are_no_error()
    {
        Keyring ring = EncryptionTests.Ring(_first, _second);
        Assert.False(ring.Remove(_first));
        Assert.True(ring.Remove(_third));
        Assert.True(ring.Remove(_second));
        Assert.Equal([_first], KeysOf(ring));
    }

    // The original crashes.
    [Fact]
    public void Removing_from_an_empty_ring_does_nothing()
    {
        Keyring ring = new();
        Assert.True(ring.Remove(_first));
        Assert.True(ring.IsEmpty);
    }

    [Fact]
    public void The_first_key_added_to_an_empty_ring_switches_sealing_on()
    {
        Keyring ring = new();
        Encryption encryption = new(ring, new CountingEntropy(), 1);
        Assert.False(encryption.Encrypts);
        Assert.Equal(0, encryption.Overhead);
        ring.Add(_first);
        Assert.True(encryption.Encrypts);
        Assert.Equal(29, encryption.Overhead);
    }

    private static List<byte[]> KeysOf(Keyring ring)
    {
        List<byte[]> keys = [];
        for (int index = 0; index < ring.Count; index++)
        {
            keys.Add(ring.KeyAt(index).ToArray());
        }

        return keys;
    }
}
