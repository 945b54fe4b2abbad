/* Runs a program and prints the functions that it calls, in the order of their first calls.
 *
 * calls ADDRESSES WAIT SECONDS PROGRAM ARGUMENTS...
 *
 * ADDRESSES is a file with the hexadecimal address of a function on each line. The program must be loaded at a
 * fixed address. After it has run for WAIT seconds, a one-shot breakpoint is set on each function. The program is
 * stopped SECONDS later, and its output is discarded. x64 only. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ptrace.h>
#include <sys/user.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

#define FUNCTION_COUNT_MAX 100000

struct function {
    unsigned long address;
    unsigned char first_byte;
    char was_called;
};

static struct function functions[FUNCTION_COUNT_MAX];
static size_t function_count;
static int memory;

static int compare(const void *one, const void *other) {
    unsigned long a = ((const struct function *)one)->address, b = ((const struct function *)other)->address;
    return (a > b) - (a < b);
}

static void fail(const char *what) {
    perror(what);
    exit(1);
}

static void read_functions(const char *path) {
    FILE *file = fopen(path, "r");
    if (!file) {
        fail(path);
    }

    while (function_count < FUNCTION_COUNT_MAX
           && fscanf(file, "%lx", &functions[function_count].address) == 1) {
        function_count++;
    }

    fclose(file);
    qsort(functions, function_count, sizeof *functions, compare);
}

static double now(void) {
    struct timespec moment;
    clock_gettime(CLOCK_MONOTONIC, &moment);
    return moment.tv_sec + moment.tv_nsec / 1e9;
}

static void set_breakpoints(double begin) {
    static int are_set;
    if (are_set || now() < begin) {
        return;
    }

    are_set = 1;
    for (size_t index = 0; index < function_count; index++) {
        struct function *function = &functions[index];
        if (pread(memory, &function->first_byte, 1, function->address) != 1
            || pwrite(memory, "\xCC", 1, function->address) != 1) {
            fail("breakpoint");
        }
    }
}

/* Returns 0 if the thread has not stopped at one of our breakpoints. */
static int pass_breakpoint(pid_t thread) {
    struct user_regs_struct registers;
    ptrace(PTRACE_GETREGS, thread, 0, &registers);
    struct function key = {.address = registers.rip - 1};
    struct function *function = bsearch(&key, functions, function_count, sizeof key, compare);
    if (!function) {
        return 0;
    }

    /* Another thread may have hit it at the same time. */
    if (!function->was_called) {
        function->was_called = 1;
        printf("%016lx\n", function->address);
        pwrite(memory, &function->first_byte, 1, function->address);
    }

    registers.rip = function->address;
    ptrace(PTRACE_SETREGS, thread, 0, &registers);
    return 1;
}

int main(int count, char **arguments) {
    if (count < 5) {
        fputs("usage: calls ADDRESSES WAIT SECONDS PROGRAM ARGUMENTS...\n", stderr);
        return 2;
    }

    read_functions(arguments[1]);
    pid_t program = fork();
    if (program == 0) {
        dup2(open("/dev/null", O_WRONLY), STDOUT_FILENO);
        ptrace(PTRACE_TRACEME, 0, 0, 0);
        execv(arguments[4], arguments + 4);
        _exit(127);
    }

    int status;
    waitpid(program, &status, 0);
    ptrace(PTRACE_SETOPTIONS, program, 0, PTRACE_O_TRACECLONE | PTRACE_O_EXITKILL);
    char path[64];
    snprintf(path, sizeof path, "/proc/%d/mem", program);
    memory = open(path, O_RDWR);
    double begin = now() + atof(arguments[2]), end = begin + atof(arguments[3]);
    set_breakpoints(begin);
    ptrace(PTRACE_CONT, program, 0, 0);
    while (now() < end) {
        set_breakpoints(begin);
        pid_t thread = waitpid(-1, &status, __WALL | WNOHANG);
        if (thread == 0) {
            usleep(200);
        } else if (thread < 0 || (thread == program && !WIFSTOPPED(status))) {
            break;
        } else if (WIFSTOPPED(status)) {
            int stop = WSTOPSIG(status);
            int is_ours = status >> 16 != 0 || stop == SIGSTOP || (stop == SIGTRAP && pass_breakpoint(thread));
            ptrace(PTRACE_CONT, thread, 0, is_ours ? 0 : stop);
        }
    }

    kill(program, SIGKILL);
    return 0;
}
