/* floor COUNT PROGRAM: the least that runs of a handler can cost. Starts the program COUNT times in turn with vfork and
 * exec, each with a line of 60 bytes on stdin, and prints the microseconds of CPU time of this process and its children. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

static long microseconds(int who) {
    struct rusage usage;
    getrusage(who, &usage);
    return (usage.ru_utime.tv_sec + usage.ru_stime.tv_sec) * 1000000 + usage.ru_utime.tv_usec + usage.ru_stime.tv_usec;
}

/* Returns 0 if the program has failed. */
static int run(char **words) {
    int input[2], status;
    if (pipe2(input, O_CLOEXEC) != 0) {
        return 0;
    }

    dprintf(input[1], "%060d\n", 0);
    close(input[1]);
    pid_t child = vfork();
    if (child == 0) {
        dup2(input[0], STDIN_FILENO);
        execv(words[0], words);
        _exit(127);
    }

    close(input[0]);
    return child > 0 && waitpid(child, &status, 0) == child && status == 0;
}

int main(int count, char **arguments) {
    if (count != 3) {
        fputs("usage: floor COUNT PROGRAM\n", stderr);
        return 2;
    }

    long before = microseconds(RUSAGE_SELF);
    for (int left = atoi(arguments[1]); left > 0; left--) {
        if (!run(arguments + 2)) {
            fprintf(stderr, "floor: %s has failed\n", arguments[2]);
            return 1;
        }
    }

    printf("%ld\n", microseconds(RUSAGE_SELF) - before + microseconds(RUSAGE_CHILDREN));
    return 0;
}
