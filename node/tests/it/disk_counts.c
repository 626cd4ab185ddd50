/* Preloaded into a node. Appends a line to the file LINK for each sync and positioned write: its bytes, or 0, and the path. */
#define _GNU_SOURCE
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void note(int file, size_t bytes) {
    char link[64], path[PATH_MAX] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    int trace = open(LINK, O_WRONLY | O_APPEND | O_CLOEXEC);
    if (trace < 0) return;
    if (readlink(link, path, sizeof path - 1) > 0) dprintf(trace, "%zu %s\n", bytes, path);
    close(trace);
}

int fsync(int file) { note(file, 0); return syscall(SYS_fsync, file); }
int fdatasync(int file) { note(file, 0); return syscall(SYS_fdatasync, file); }

/* Zeros are preallocated space. */
ssize_t pwrite64(int file, const void *data, size_t bytes, off64_t at) {
    const char *text = data;
    if (bytes > 0 && (text[0] || memcmp(text, text + 1, bytes - 1))) note(file, bytes);
    return syscall(SYS_pwrite64, file, data, bytes, at);
}
