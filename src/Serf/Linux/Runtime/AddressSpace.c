// Before Main, the runtime reserves a fixed range of addresses for its heap (build/static-link.targets). If
// `ulimit -v` forbids that, it exits with code 255 and no message. With a range of 0, it fits the heap to the limit.
// The linker sends calls of getenv here, so that handlers do not inherit the variable.

#include <string.h>
#include <sys/resource.h>

// Twice the fixed range, because thread stacks and the C library also need addresses.
#define AMPLE_SIZE (4UL << 30)

char *__real_getenv(const char *name);

char *__wrap_getenv(const char *name)
{
    char *value = __real_getenv(name);
    struct rlimit limit;
    if (value == NULL && strcmp(name, "DOTNET_GCRegionRange") == 0 && getrlimit(RLIMIT_AS, &limit) == 0
        && limit.rlim_cur < AMPLE_SIZE)
    {
        return "0";
    }

    return value;
}
