# Reads the log of xUnit's runner, and prints one line for each failed or skipped test, with the start of its message.
# If the variable `problem` is set, it also names the unfinished tests. No count and no verdict depends on this text.
{ sub(/^ +/, "") }
sub(/ \[STARTING\]$/, "") { running[$0]++; room = 0 }
sub(/ \[FINISHED\] .*/, "") { running[$0]--; room = 0 }
sub(/ \[FAIL\]$/, "") { lines[++count] = "FAILED " $0 ":"; room = 5; next }
sub(/ \[SKIP\]$/, "") { lines[++count] = "SKIPPED " $0 ":"; room = 1; next }
room-- > 0 { lines[count] = lines[count] " " substr($0, 1, 200) }
END {
    for (line = 1; line <= count; line++) print lines[line]
    if (problem) for (test in running) if (running[test] > 0) print "FAILED " test ": did not finish"
}
