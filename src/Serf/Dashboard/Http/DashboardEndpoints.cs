using System;
using System.Text;
using Serf.Http;
using Serf.Primitives;

namespace Serf.Dashboard.Http;

/// <summary>Serves the page of the dashboard.</summary>
internal sealed class DashboardEndpoints(IEntropy entropy)
{
    // Placeholder for the nonce in the dashboard. The browser accepts only a style and a script with the
    // nonce.
    private const string NonceMark = "NONCE-NONCE-NONCE";

    public HttpRoute[] Routes() =>
        [new("GET /", HttpRight.None, request => request.Parameters.Rest() ?? RespondPage(request.Session))];

    private HttpError? RespondPage(HttpSession session)
    {
        Span<byte> random = stackalloc byte[NonceMark.Length];
        entropy.Fill(random);
        string nonce = Convert.ToHexStringLower(random);
        session.Reply(
            200,
            "text/html; charset=utf-8",
            Encoding.UTF8.GetBytes(
                Encoding.UTF8.GetString(PageText.Bytes).Replace(NonceMark, nonce, StringComparison.Ordinal)),
            $"Content-Security-Policy: default-src 'none'; script-src 'nonce-{nonce}'; "
            + $"style-src 'nonce-{nonce}'; connect-src 'self'; base-uri 'none'; form-action 'none'; "
            + "frame-ancestors 'none'\r\nReferrer-Policy: no-referrer\r\n");
        return null;
    }
}
