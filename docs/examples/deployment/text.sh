# require_text FILE [NAME]: refuses the formats that some editors save, and that sh or systemd would misread.
# NAME stands for the file in the error.
require_text() {
    if [ ! -f "$1" ]; then
        reason='does not exist, or is not a file'
    elif [ "$(LC_ALL=C tr -cd '\000' < "$1" | wc -c)" -gt 0 ]; then
        reason='seems to be UTF-16. Save it as UTF-8'
    elif ! command -v iconv > /dev/null; then
        reason='cannot be checked, because the program iconv is missing. Install it'
    elif ! iconv -f UTF-8 -t UTF-8 "$1" > /dev/null 2>&1; then
        reason='is not UTF-8, but perhaps Latin-1. Save it as UTF-8'
    elif LC_ALL=C grep -q "^$(printf '\357\273\277')" "$1"; then
        reason='has a byte-order mark. Save it as UTF-8 without a BOM'
    elif grep -q "$(printf '\r')" "$1"; then
        reason='has CRLF or CR line endings. Save it with LF'
    elif ! grep -q '[^[:space:]]' "$1"; then
        reason='is empty. Restore it. Only the file of secrets may hold just a comment'
    else
        return 0
    fi
    printf '%s %s\n' "${2:-$1}" "$reason" >&2
    exit 1
}
