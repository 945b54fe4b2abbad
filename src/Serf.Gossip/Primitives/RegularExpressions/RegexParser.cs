using System;
using System.Buffers;
using System.Collections.Generic;

namespace Serf.Primitives.RegularExpressions;

/// <summary>
/// Reads an expression in the syntax of RE2, https://github.com/google/re2/wiki/Syntax, and writes it as
/// steps for <see cref="RegexAutomaton"/>.
/// </summary>
internal sealed class RegexParser
{
    /// <summary>The nesting depth of groups in an expression, as in the original.</summary>
    private const int DepthMax = 1000;

    /// <summary>
    /// Steps of an expression with repetitions. One character of a value may visit all of them. A list of
    /// names may be longer, because most of its names are ruled out after a few characters.
    /// </summary>
    private const int RepeatedSizeMax = 100_000;

    // The maximum number of repetitions, as in the original. The counts of nested repetitions are multiplied.
    private const int RepeatCountMax = 1000;

    private static readonly SearchValues<char> _nameUnits = SearchValues.Create(
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789_");

    private readonly RegexCursor _text;
    private readonly bool _isCheck;
    private readonly List<Step> _steps = [];
    private readonly Stack<Group> _outer = new();
    private readonly HashSet<string> _groupNames = [];
    private Group _group = new(Flags.None, 0, 0);
    private int _size;
    private bool _hasRepeats;

    private RegexParser(string source, bool isCheck)
    {
        _text = new RegexCursor(source);
        _isCheck = isCheck;
        while (!_text.IsAtEnd)
        {
            ReadOne();
            if (_hasRepeats && _size > RepeatedSizeMax)
            {
                _text.Fail("expression too large");
            }
        }

        if (_outer.Count > 0)
        {
            _text.Fail("missing closing )");
        }

        EndAlternatives();
    }

    [Flags]
    private enum Flags : byte
    {
        None = 0,
        IgnoreCase = 1,
        Multiline = 2,
        DotAll = 4,
    }

    /// <summary>Checks an expression in time linear in its length: no part of it is repeated.</summary>
    /// <param name="size">Character positions, counted as often as they are repeated.</param>
    /// <returns>Null, or the original's error message.</returns>
    public static string? Check(string source, out int size)
    {
        RegexParser parser = new(source, isCheck: true);
        size = parser._size;
        return parser._text.Error;
    }

    /// <param name="source">A valid expression.</param>
    public static Step[] Parse(string source) => [.. new RegexParser(source, isCheck: false)._steps];

    private bool Has(Flags flag) => (_group.Flags & flag) != 0;

    private void ReadOne()
    {
        int start = _text.Position;
        int rune = _text.TakeRune();
        switch (rune)
        {
            case '(':
                OpenGroup(start);
                break;
            case ')':
                CloseGroup();
                break;
            case '|':
                AddAlternative();
                break;
            case '*':
                Repeat(start, 0, -1);
                break;
            case '+':
                Repeat(start, 1, -1);
                break;
            case '?':
                Repeat(start, 0, 1);
                break;
            case '{' when TryReadCounts(out int least, out int most):
                Repeat(start, least, most);
                break;
            case '[':
                RuneClass set = new(Has(Flags.IgnoreCase));
                set.ReadBrackets(_text);
                Add(new Step(StepKind.Class, Class: set));
                break;
            case '.':
                Add(new Step(StepKind.Class, Class: RuneClass.Any(Has(Flags.DotAll))));
                break;
            case '^':
                Add(new Step(Has(Flags.Multiline) ? StepKind.LineStart : StepKind.TextStart));
                break;
            case '$':
                Add(new Step(Has(Flags.Multiline) ? StepKind.LineEnd : StepKind.TextEnd));
                break;
            case '\\':
                ReadEscape(start);
                break;
            default:
                AddRune(rune);
                break;
        }
    }

    private void ReadEscape(int start)
    {
        StepKind? place = _text.Rest switch
        {
            ['A', ..] => StepKind.TextStart,
            ['z', ..] => StepKind.TextEnd,
            ['b', ..] => StepKind.WordEdge,
            ['B', ..] => StepKind.NoWordEdge,
            _ => null,
        };
        if (place is { } kind)
        {
            _text.Position++;
            Add(new Step(kind));
            return;
        }

        if (_text.TrySkip("Q"))
        {
            while (!_text.IsAtEnd && !_text.TrySkip("\\E"))
            {
                AddRune(_text.TakeRune());
            }

            return;
        }

        RuneClass set = new(Has(Flags.IgnoreCase));
        _text.Position = start;
        if (set.TryReadSet(_text))
        {
            Add(new Step(StepKind.Class, Class: set));
            return;
        }

        _text.Position++;
        AddRune(_text.TakeEscapedRune());
    }

    private void OpenGroup(int start)
    {
        if (_text.Rest is not ['?', ..])
        {
            Push(_group.Flags);
        }
        else if (_text.TrySkip("?P<")
            || (_text.Rest is not ['?', '<', '=' or '!', ..] && _text.TrySkip("?<")))
        {
            int end = _text.Rest.IndexOf('>');
            string name = end < 0 ? "" : _text.Rest[..end].ToString();
            _text.Position += end < 0 ? _text.Rest.Length : end + 1;
            if (name.Length == 0 || name.AsSpan().ContainsAnyExcept(_nameUnits))
            {
                _text.Fail("invalid named capture", _text.Since(start));
            }
            else if (!_groupNames.Add(name))
            {
                _text.Fail("duplicate capture group name", name);
            }

            Push(_group.Flags);
        }
        else
        {
            ReadFlags(start);
        }
    }

    // (?flags) or (?flags:expression). A minus sign clears the flags after it. U prefers short matches. That
    // does not affect whether a value matches.
    private void ReadFlags(int start)
    {
        Flags flags = _group.Flags;
        bool isCleared = false;
        bool isComplete = true;
        _text.Position++;
        while (!_text.IsAtEnd)
        {
            int next = _text.TakeRune();
            Flags? flag = next switch
            {
                'i' => Flags.IgnoreCase,
                'm' => Flags.Multiline,
                's' => Flags.DotAll,
                'U' => Flags.None,
                _ => null,
            };
            if (flag is { } changed)
            {
                flags = isCleared ? flags & ~changed : flags | changed;
                isComplete = true;
            }
            else if (next == '-' && !isCleared)
            {
                isCleared = true;
                isComplete = false;
            }
            else if (next == ':' && isComplete)
            {
                Push(flags);
                return;
            }
            else if (next == ')' && isComplete)
            {
                _group.Flags = flags;
                return;
            }
            else
            {
                _text.Fail("invalid or unsupported Perl syntax", _text.Since(start));
            }
        }

        _text.Fail("missing closing )");
    }

    private void Push(Flags flags)
    {
        if (_outer.Count == DepthMax)
        {
            _text.Fail("expression nests too deeply");
        }

        _outer.Push(_group);
        _group = new Group(flags, _steps.Count, _size);
    }

    private void CloseGroup()
    {
        if (_outer.Count == 0)
        {
            _text.Fail("unexpected )");
            return;
        }

        EndAlternatives();
        Group closed = _group;
        _group = _outer.Pop();
        _size += _size == closed.SizeBefore ? 1 : 0;
        _group.SetOperand(closed.Start, closed.SizeBefore, closed.RepeatCount);
    }

    /// <summary>Makes the steps since the last bar an alternative of their own.</summary>
    private void AddAlternative()
    {
        // The jumps to the end of the group form a linked list: each jump stores the position of the previous
        // one.
        int length = _steps.Count - _group.Alternative;
        _steps.Insert(_group.Alternative, new Step(StepKind.Split, length + 2));
        _steps.Add(new Step(StepKind.Jump, _group.LastJump));
        _group.LastJump = _steps.Count - 1;
        _group.Alternative = _steps.Count;
        _group.HasOperand = false;
    }

    private void EndAlternatives()
    {
        for (int jump = _group.LastJump; jump >= 0;)
        {
            int before = _steps[jump].Value;
            _steps[jump] = new Step(StepKind.Jump, _steps.Count - jump);
            jump = before;
        }
    }

    // n}, n,} or n,m}. Other text in braces is literal.
    private bool TryReadCounts(out int least, out int most)
    {
        int start = _text.Position;
        bool isRead = TryReadNumber(out least);
        most = least;
        if (isRead && _text.TrySkip(","))
        {
            most = -1;
            isRead = _text.Rest is ['}', ..] || TryReadNumber(out most);
        }

        isRead = isRead && _text.TrySkip("}");
        _text.Position = isRead ? _text.Position : start;
        return isRead;
    }

    private bool TryReadNumber(out int number)
    {
        // A number with a leading zero is not a count.
        number = 0;
        int start = _text.Position;
        bool isZero = _text.Rest is ['0', ..];
        for (; _text.Rest is [>= '0' and <= '9', ..]; _text.Position++)
        {
            number = int.Min((number * 10) + (_text.Rest[0] - '0'), RepeatCountMax + 1);
        }

        int length = _text.Position - start;
        return length == 1 || (length > 1 && !isZero);
    }

    /// <param name="start">The position of the operator.</param>
    /// <param name="most">-1 for any number.</param>
    private void Repeat(int start, int least, int most)
    {
        int count = int.Max(1, int.Max(least, most));
        if (count > RepeatCountMax || (most >= 0 && least > most)
            || (_group.HasOperand && count * _group.OperandRepeatCount > RepeatCountMax))
        {
            _text.Fail("invalid repeat count", _text.Since(start));
            return;
        }

        // A question mark after the operator also just prefers short matches.
        _text.TrySkip("?");
        if (!_group.HasOperand)
        {
            _text.Fail("missing argument to repetition operator", _text.Since(start));
            return;
        }

        if (_group.RepeatedAt >= 0)
        {
            _text.Fail("invalid nested repetition operator", _text.Since(_group.RepeatedAt));
            return;
        }

        long added = (count - 1L) * (_size - _group.OperandSizeBefore);
        _size = (int)long.Min(_size + added, int.MaxValue);
        _hasRepeats = true;
        _group.RepeatedAt = start;
        _group.RepeatCount = int.Max(_group.RepeatCount, _group.OperandRepeatCount * count);
        if (!_isCheck)
        {
            RepeatSteps(least, most);
        }
    }

    private void RepeatSteps(int least, int most)
    {
        int start = _group.Operand;
        List<Step> operand = _steps[start..];
        if (most == 0)
        {
            _steps.RemoveRange(start, operand.Count);
            return;
        }

        for (int count = 1; count < least; count++)
        {
            _steps.AddRange(operand);
        }

        if (most < 0)
        {
            _steps.Add(new Step(StepKind.Split, -operand.Count));
        }

        for (int count = int.Max(least, 1); count < most; count++)
        {
            _steps.Add(new Step(StepKind.Split, operand.Count + 1));
            _steps.AddRange(operand);
        }

        if (least == 0)
        {
            _steps.Insert(start, new Step(StepKind.Split, _steps.Count - start + 1));
        }
    }

    private void AddRune(int rune)
    {
        if (!Has(Flags.IgnoreCase))
        {
            Add(new Step(StepKind.Rune, rune));
            return;
        }

        RuneClass cases = new(ignoresCase: true);
        cases.Add(rune, rune);
        Add(new Step(StepKind.Class, Class: cases));
    }

    private void Add(Step step)
    {
        _group.SetOperand(_steps.Count, _size, repeatCount: 1);
        _steps.Add(step);
        _size++;
    }

    /// <summary>An open group, and the last operand in it: the part that an operator would repeat.</summary>
    private struct Group(Flags flags, int start, int sizeBefore)
    {
        public readonly int Start = start;
        public readonly int SizeBefore = sizeBefore;
        public Flags Flags = flags;

        /// <summary>Where the steps of the current alternative begin.</summary>
        public int Alternative = start;

        /// <summary>The last jump to the end of the group; -1 for none.</summary>
        public int LastJump = -1;

        /// <summary>The most repetitions of any part.</summary>
        public int RepeatCount = 1;
        public bool HasOperand;
        public int Operand;
        public int OperandSizeBefore;
        public int OperandRepeatCount;

        /// <summary>The position of the operator that repeats the operand; -1 for none.</summary>
        public int RepeatedAt = -1;

        public void SetOperand(int start, int sizeBefore, int repeatCount)
        {
            HasOperand = true;
            Operand = start;
            OperandSizeBefore = sizeBefore;
            OperandRepeatCount = repeatCount;
            RepeatCount = int.Max(RepeatCount, repeatCount);
            RepeatedAt = -1;
        }
    }
}
