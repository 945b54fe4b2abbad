using System;
using System.Collections.Generic;
using System.Linq;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Serf.Fixtures;

/// <summary>
/// Adds up the objects that one object keeps alive. The size of the real heap would include those of the tests that
/// run at the same time.
/// </summary>
internal sealed class HeapSize
{
    private const int HeaderSize = 16;

    private readonly HashSet<object> _seen = new(ReferenceEqualityComparer.Instance);
    private readonly Stack<object> _unvisited = new();
    private readonly Dictionary<Type, Layout> _layouts = [];

    public static long Of(object root)
    {
        HeapSize heap = new();
        heap.Follow(root);
        long size = 0;
        while (heap._unvisited.TryPop(out object? next))
        {
            size += (heap.Visit(next) + 7) / 8 * 8;
        }

        return size;
    }

    private static int SizeOf(Type type) => RuntimeHelpers.SizeOf(type.TypeHandle);

    private long Visit(object value)
    {
        if (value is not Array array)
        {
            FollowFields(value);
            return HeaderSize + LayoutOf(value.GetType()).Size;
        }

        Type element = array.GetType().GetElementType()!;
        if (HasReferences(element))
        {
            foreach (object? item in array)
            {
                Follow(item, element);
            }
        }

        return HeaderSize + sizeof(long) + ((long)array.Length * SizeOf(element));
    }

    private void Follow(object? value, Type? declared = null)
    {
        if (value is null or Delegate)
        {
            return;
        }

        if (declared is { IsValueType: true })
        {
            FollowFields(value);
        }
        else if (_seen.Add(value))
        {
            _unvisited.Push(value);
        }
    }

    private void FollowFields(object value)
    {
        foreach (FieldInfo field in LayoutOf(value.GetType()).References)
        {
            Follow(field.GetValue(value), field.FieldType);
        }
    }

    private bool HasReferences(Type type)
    {
        if (type.IsPrimitive || type.IsPointer)
        {
            return false;
        }

        return !type.IsValueType || LayoutOf(type).References.Length > 0;
    }

    private Layout LayoutOf(Type type)
    {
        if (_layouts.TryGetValue(type, out Layout? known))
        {
            return known;
        }

        List<FieldInfo> fields = [];
        for (Type? level = type; level is not null; level = level.BaseType)
        {
            fields.AddRange(level.GetFields(
                BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly));
        }

        Layout layout = new(
            fields.Sum(static field => SizeOf(field.FieldType)),
            [.. fields.Where(field => HasReferences(field.FieldType))]);
        _layouts.Add(type, layout);
        return layout;
    }

    private sealed record Layout(int Size, FieldInfo[] References);
}
