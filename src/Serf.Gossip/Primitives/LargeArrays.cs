using System;
using System.Collections.Generic;

namespace Serf.Primitives;

/// <summary>
/// Reuses the arrays that hold a piece of a file. As garbage, every dozen of them would cause a full collection. The
/// references are weak, so the next full collection frees the spare ones, and an idle agent keeps none.
/// </summary>
internal static class LargeArrays
{
    /// <summary>A piece with the headers of all layers.</summary>
    public const int Size = 264 * 1024;

    private const int SpareCountMax = 32;

    [ThreadStatic]
    private static List<WeakReference>? _spare;

    // The references after this many are unused.
    [ThreadStatic]
    private static int _spareCount;

    public static byte[] Rent()
    {
        while (_spareCount > 0)
        {
            if (_spare![--_spareCount].Target is byte[] array)
            {
                return array;
            }
        }

        return GC.AllocateUninitializedArray<byte>(Size);
    }

    /// <summary>Only the calling thread can rent the array again.</summary>
    public static void Return(byte[] array)
    {
        _spare ??= [];
        if (_spareCount < _spare.Count)
        {
            _spare[_spareCount++].Target = array;
        }
        else if (_spareCount < SpareCountMax)
        {
            _spare.Add(new WeakReference(array));
            _spareCount++;
        }
    }
}
