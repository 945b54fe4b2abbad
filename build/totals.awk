# Reads the output of build/test.sh, repeats its failed and skipped tests, and prints "N passed, N failed, N skipped".
# The variable `broken` counts steps that have failed; if no test has, they count as failed tests.
/^(FAILED|SKIPPED) / && !seen[$0]++ { print }
/^[^ ]+: [0-9]+ passed, [0-9]+ failed, [0-9]+ skipped$/ {
    passed += $2
    failed += $4
    skipped += $6
}
END {
    if (!failed) failed = broken
    if (!passed && !failed) {
        print "No test has run."
        failed = 1
    }
    printf "%d passed, %d failed, %d skipped\n", passed, failed, skipped
    exit failed > 0
}
