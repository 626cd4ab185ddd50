/* Preloaded into a node. Holds each sync of a file whose path contains the target of the symbolic link LINK. */
#define _GNU_SOURCE
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int is_stalled(int file) {
    char link[64], part[PATH_MAX] = {0}, path[PATH_MAX] = {0};
    snprintf(link, sizeof link, "/proc/self/fd/%d", file);
    return readlink(LINK, part, sizeof part - 1) > 0 && readlink(link, path, sizeof path - 1) > 0 && strstr(path, part);
}

static int sync_later(long call, int file) {
    while (is_stalled(file)) usleep(20000);
    return syscall(call, file);
}

int fsync(int file) { return sync_later(SYS_fsync, file); }
int fdatasync(int file) { return sync_later(SYS_fdatasync, file); }
