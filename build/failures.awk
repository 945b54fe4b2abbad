# Reads the output of `dotnet test`, and prints the name of each failed test with the first lines of its error. The
# tests share sixteen lines, so that the end of a log names them all. Beyond sixteen tests, each gets one line.
/^  Failed .* \[[^[]*\]$/ {
    name[++count] = substr($0, 10)
    section = ""
    next
}
/^  Error Message:/ { section = "error"; next }
/^  Stack Trace:/ { section = "stack"; next }
/^The tests? running when the crash occurred:/ { section = "aborted"; next }
section == "aborted" {
    if (NF) name[++count] = $0 " [did not finish]"
    else section = ""
}
section == "error" && NF { error[count, ++size[count]] = $0 }
# The first line of the stack that is in the test itself.
section == "stack" && match($0, /[^\/]*Tests\.cs:line [0-9]+/) {
    name[count] = name[count] " at " substr($0, RSTART, RLENGTH)
    section = ""
}
END {
    for (test = 1; test <= count; test++) {
        print "FAILED " name[test]
        for (line = 1; line <= size[test] && line < int(16 / count); line++) {
            sub(/^ +/, "", error[test, line])
            print "    " substr(error[test, line], 1, 300)
        }
    }
}
