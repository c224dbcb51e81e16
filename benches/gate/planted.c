/* Plants a regression in a server on Linux, as a library for LD_PRELOAD. Both sides of a gate load it, so that they differ only in these
 * variables:
 *
 *   PLANT_COMMAND, PLANT_WORK_NS   each request with this command costs this much more CPU time
 *   PLANT_STALL_MS                 the server sleeps this long once in each second
 *   PLANT_NIL_EVERY                one in this many values of 100 bytes is answered with nil
 *   PLANT_LEAK_BYTES               each read from a client leaks this much memory, which `used_memory` does not count
 */
#define _GNU_SOURCE
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

enum { CHUNK_BYTES = 64 * 1024, VALUE_REPLY_BYTES = 108 };

static char command[32];
static long work_ns, stall_ms, nil_every, leak_bytes;

static long setting(const char *name) {
    const char *text = getenv(name);
    return text ? atol(text) : 0;
}

/* Redis overwrites its environment with its title. */
__attribute__((constructor)) static void read_settings(void) {
    const char *name = getenv("PLANT_COMMAND");
    strncat(command, name ? name : "NONE", sizeof command - 1);
    work_ns = setting("PLANT_WORK_NS");
    stall_ms = setting("PLANT_STALL_MS");
    nil_every = setting("PLANT_NIL_EVERY");
    leak_bytes = setting("PLANT_LEAK_BYTES");
}

static long now_ns(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return now.tv_sec * 1000000000L + now.tv_nsec;
}

ssize_t read(int from, void *buffer, size_t room) {
    static long stalled_ns, leaked_bytes;
    ssize_t length = syscall(SYS_read, from, buffer, room);
    if (length <= 0 || *(char *)buffer != '*') return length;

    long calls = 0;
    const char *end = (char *)buffer + length;
    for (const char *at = buffer; (at = memmem(at, end - at, command, strlen(command))); at++) calls++;
    long began_ns = now_ns();
    while (now_ns() < began_ns + calls * work_ns) {}

    if (!stalled_ns) stalled_ns = began_ns;
    if (stall_ms && began_ns > stalled_ns + 1000000000L) {
        stalled_ns = began_ns;
        usleep(stall_ms * 1000);
    }

    leaked_bytes += leak_bytes;
    if (leaked_bytes >= CHUNK_BYTES) {
        leaked_bytes -= CHUNK_BYTES;
        mmap(NULL, CHUNK_BYTES, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_POPULATE, -1, 0);
    }
    return length;
}

ssize_t write(int to, const void *bytes, size_t length) {
    static long values;
    if (nil_every && length >= VALUE_REPLY_BYTES && !memcmp(bytes, "$100\r\n", 6)) {
        values += length / VALUE_REPLY_BYTES;
        if (values >= nil_every) {
            values -= nil_every;
            /* The server sends the rest after this short write. */
            return syscall(SYS_write, to, "$-1\r\n", 5) < 0 ? -1 : VALUE_REPLY_BYTES;
        }
    }
    return syscall(SYS_write, to, bytes, length);
}
