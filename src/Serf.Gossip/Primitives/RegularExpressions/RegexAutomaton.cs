using System;
using System.Buffers;
using System.Collections.Generic;
using System.Runtime.InteropServices;
using System.Text;

namespace Serf.Primitives.RegularExpressions;

internal enum StepKind : byte
{
    /// <summary>Consumes the character <see cref="Step.Value"/>.</summary>
    Rune,

    /// <summary>Consumes one character of <see cref="Step.Class"/>.</summary>
    Class,

    /// <summary>
    /// Continues with the next step, and also with the one <see cref="Step.Value"/> steps away.
    /// </summary>
    Split,

    /// <summary>Continues <see cref="Step.Value"/> steps away.</summary>
    Jump,

    // The kinds below do not consume a character. They match only at the position that they name.
    TextStart,
    TextEnd,
    LineStart,
    LineEnd,
    WordEdge,
    NoWordEdge,
}

/// <summary>
/// One step of an expression. Distances are relative, so that a part can be copied to repeat it.
/// </summary>
internal readonly record struct Step(StepKind Kind, int Value = 0, RuneClass? Class = null);

/// <summary>
/// Searches values for an expression, in time linear in their length. The steps that are possible after a
/// character make up a state. The automaton keeps the states and the transitions between them, so that a
/// character usually costs one lookup.
/// </summary>
internal sealed class RegexAutomaton
{
    // The memory limit for all states together, in 32-bit words. A long expression has a higher limit.
    private const int KeptSizeMin = 100_000;

    // The words that one state needs in addition to its steps.
    private const int StateSize = 100;

    private const int End = -1;

    private readonly Step[] _steps;
    private readonly Dictionary<ByteString, State> _states = new(ByteString.Comparer);
    private readonly State _match = new(default);

    // For one character: the steps to visit, the visit in which each step was seen last, and the next steps.
    private readonly Stack<int> _open = new();
    private readonly int[] _visits;
    private readonly List<int> _next = [];
    private int _visit;
    private long _keptSize;

    public RegexAutomaton(Step[] steps)
    {
        _steps = steps;
        _visits = new int[steps.Length];
    }

    /// <summary>The character before the next one.</summary>
    private enum Before
    {
        None,
        LineFeed,
        WordLetter,
        Other,
    }

    public bool Matches(ReadOnlySpan<byte> value)
    {
        State state = StartAfter(Before.None);
        int rune;
        do
        {
            rune = Take(ref value);
            state = After(state, rune);
        }
        while (state != _match && rune != End);
        return state == _match;
    }

    private static int Take(ref ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
        {
            return End;
        }

        bool isValid = Rune.DecodeFromUtf8(value, out Rune rune, out int size) == OperationStatus.Done;
        value = value[(isValid ? size : 1)..];
        return rune.Value;
    }

    private static bool IsWordLetter(int rune) =>
        rune is >= 0 and < 0x80 && RuneClass.IsWordLetter((char)rune);

    private State StartAfter(Before before) => StateOf([(int)before, 0]);

    private State After(State state, int rune)
    {
        if (state.Next.TryGetValue(rune, out State? next))
        {
            return next;
        }

        next = Follow(state, rune);
        state.Next.Add(rune, next);
        _keptSize += next.Key.Length + StateSize;
        if (_keptSize > KeptSizeMin + (4L * _steps.Length))
        {
            _states.Clear();
            _keptSize = 0;
        }

        return next;
    }

    private State Follow(State state, int rune)
    {
        // The expression may begin at every character.
        State start = StartAfter((Before)state.Key[0]);
        State? begun = state == start ? null : After(start, rune);
        if (begun == _match || TryMatch(state, rune))
        {
            return _match;
        }

        _next.AddRange(begun is null ? [] : begun.Key[1..]);
        _next.Sort();
        Before before = rune == '\n' ? Before.LineFeed
            : IsWordLetter(rune) ? Before.WordLetter
            : Before.Other;
        _next.Insert(0, (int)before);
        return StateOf(CollectionsMarshal.AsSpan(_next));
    }

    /// <summary>Visits the steps that are possible at the character, and collects the next ones.</summary>
    /// <returns>Whether the end of the expression is reached.</returns>
    private bool TryMatch(State state, int rune)
    {
        _visit++;
        _next.Clear();
        _open.Clear();
        foreach (int index in state.Key[1..])
        {
            _open.Push(index);
        }

        while (_open.TryPop(out int index))
        {
            if (index == _steps.Length)
            {
                return true;
            }

            if (_visits[index] == _visit)
            {
                continue;
            }

            _visits[index] = _visit;
            Step step = _steps[index];
            if (step.Kind is StepKind.Split or StepKind.Jump)
            {
                _open.Push(index + step.Value);
            }

            if (step.Kind is StepKind.Rune or StepKind.Class)
            {
                if (rune != End && (step.Class?.Contains(rune) ?? step.Value == rune))
                {
                    _next.Add(index + 1);
                }
            }
            else if (step.Kind == StepKind.Split || IsAt(step.Kind, (Before)state.Key[0], rune))
            {
                _open.Push(index + 1);
            }
        }

        return false;
    }

    private static bool IsAt(StepKind kind, Before before, int rune) => kind switch
    {
        StepKind.TextStart => before == Before.None,
        StepKind.TextEnd => rune == End,
        StepKind.LineStart => before is Before.None or Before.LineFeed,
        StepKind.LineEnd => rune is End or '\n',
        StepKind.WordEdge => (before == Before.WordLetter) != IsWordLetter(rune),
        StepKind.NoWordEdge => (before == Before.WordLetter) == IsWordLetter(rune),
        _ => false,
    };

    private State StateOf(ReadOnlySpan<int> key)
    {
        ReadOnlySpan<byte> bytes = MemoryMarshal.AsBytes(key);
        if (!_states.GetAlternateLookup<ReadOnlySpan<byte>>().TryGetValue(bytes, out State? state))
        {
            state = new State(ByteString.Copy(bytes));
            _states.Add(state.Bytes, state);
        }

        return state;
    }

    private sealed class State(ByteString bytes)
    {
        public ByteString Bytes { get; } = bytes;

        /// <summary>The <see cref="Before"/>, and then the positions of the next steps.</summary>
        public ReadOnlySpan<int> Key => MemoryMarshal.Cast<byte, int>(Bytes.Span);

        public Dictionary<int, State> Next { get; } = [];
    }
}
