using System;
using System.Collections.Generic;
using System.Globalization;
using Serf.Primitives;
using Serf.Primitives.Text;
using Serf.Wire.Messages;

namespace Serf.Http;

/// <summary>
/// The parameters of a request, form-encoded. Each is consumed once, by its name. <see cref="Rest"/> then
/// refuses the request if a parameter was not consumed, because the client has made a mistake.
/// </summary>
internal sealed class HttpParameters
{
    private readonly List<KeyValuePair<string, ByteString>> _left = [];
    private string? _repeated;

    private HttpParameters()
    {
    }

    /// <param name="query">The part after the question mark.</param>
    public static HttpError? Read(ReadOnlySpan<byte> query, out HttpParameters parameters)
    {
        parameters = new HttpParameters();
        foreach (Range part in query.Split((byte)'&'))
        {
            ReadOnlySpan<byte> pair = query[part];
            if (pair.IsEmpty)
            {
                continue;
            }

            int sign = pair.IndexOf((byte)'=');
            if (!TryDecode(sign < 0 ? pair : pair[..sign], isForm: true, out ByteString name)
                || !TryDecode(sign < 0 ? default : pair[(sign + 1)..], isForm: true, out ByteString value))
            {
                return new HttpError(400, "a percent sign must come before two hexadecimal digits");
            }

            parameters._left.Add(new(name.ToString(), value));
        }

        return null;
    }

    /// <param name="isForm">A plus sign means a space.</param>
    public static bool TryDecode(ReadOnlySpan<byte> encoded, bool isForm, out ByteString text)
    {
        byte[] bytes = new byte[encoded.Length];
        int size = 0;
        text = default;
        for (int index = 0; index < encoded.Length; index++)
        {
            byte unit = encoded[index];
            if (unit == '%')
            {
                ReadOnlySpan<byte> digits = encoded[(index + 1)..Math.Min(index + 3, encoded.Length)];
                _ = Convert.FromHexString(digits, new Span<byte>(ref unit), out _, out int count);
                if (count == 0)
                {
                    return false;
                }

                index += 2;
            }
            else if (unit == '+' && isForm)
            {
                unit = (byte)' ';
            }

            bytes[size++] = unit;
        }

        text = ByteString.Copy(bytes.AsSpan(0, size));
        return true;
    }

    /// <summary>Whether a parameter that has not been consumed is present, with or without a value.</summary>
    public bool Has(string name) => _left.Exists(parameter => parameter.Key == name);

    public bool HasEmpty(string name) => _left.Exists(parameter => parameter.Key == name && parameter.Value.IsEmpty);

    /// <summary>All values of a parameter that may be repeated.</summary>
    public List<ByteString> TakeAll(string name)
    {
        List<ByteString> values =
            _left.FindAll(parameter => parameter.Key == name).ConvertAll(static parameter => parameter.Value);
        _left.RemoveAll(parameter => parameter.Key == name);
        return values;
    }

    /// <summary>The value of a parameter that may appear once; empty for none.</summary>
    public ByteString Take(string name)
    {
        List<ByteString> values = TakeAll(name);
        _repeated = values.Count > 1 ? name : _repeated;
        return values.Count > 0 ? values[0] : default;
    }

    /// <param name="value">Keeps the default if the parameter is missing.</param>
    public HttpError? Take(string name, ref bool value) => Take(
        name, "true or false", static text => text is "true" or "false" ? text == "true" : null, ref value);

    /// <inheritdoc cref="Take(string, ref bool)"/>
    public HttpError? Take(string name, int most, ref int value) => Take(
        name,
        $"a number up to {most}",
        text => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int number)
            && number <= most ? number : null,
        ref value);

    /// <inheritdoc cref="Take(string, ref bool)"/>
    public HttpError? Take(string name, ref TimeSpan value) => Take(
        name,
        "a time such as 30s",
        static text => GoDuration.TryParse(text, out TimeSpan time, out _) && time >= TimeSpan.Zero
            ? time
            : null,
        ref value);

    /// <summary>All values of the form <c>KEY=EXPRESSION</c> of a parameter.</summary>
    /// <param name="form">Names the form in an error.</param>
    public HttpError? Take(string name, out Tags expressions, string form = "KEY=EXPRESSION")
    {
        List<KeyValuePair<ByteString, ByteString>> pairs = [];
        bool isPair = true;
        foreach (ByteString value in TakeAll(name))
        {
            int sign = value.Span.IndexOf((byte)'=');
            isPair &= sign > 0;
            pairs.Add(new(
                ByteString.Copy(value.Span[..Math.Max(sign, 0)]), ByteString.Copy(value.Span[(sign + 1)..])));
        }

        expressions = Tags.From(pairs);
        return !isPair ? new HttpError(400, $"{name} must be {form}")
            : expressions.Count < pairs.Count ? new HttpError(400, $"{name} names a key twice")
            : null;
    }

    /// <returns>Null if every parameter was consumed, and none was repeated too often.</returns>
    public HttpError? Rest() => _repeated is not null
        ? new HttpError(400, $"{_repeated} comes twice")
        : _left is [KeyValuePair<string, ByteString> first, ..]
        ? new HttpError(400, IsSecret(first.Key)
            ? "a token in an address ends up in logs: send the header Authorization: Bearer TOKEN"
            : "unknown parameter: " + first.Key)
        : null;

    private HttpError? Take<T>(string name, string expected, Func<string, T?> read, ref T value)
        where T : struct
    {
        string text = Take(name).ToString();
        T? given = text.Length == 0 ? value : read(text);
        value = given ?? value;
        return given is null ? new HttpError(400, $"{name} must be {expected}") : null;
    }

    private static bool IsSecret(string name) =>
        name is "token" or "access_token" or "auth" or "key" or "password";
}
