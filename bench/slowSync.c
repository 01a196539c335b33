// LD_PRELOAD library that adds SLOW_MS of latency to every file sync, to simulate a degraded disk.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <sys/syscall.h>
#include <unistd.h>

static int delayed_sync(const char *name, int fd) {
  int (*real_sync)(int) = (int (*)(int))dlsym(RTLD_NEXT, name);
  usleep(SLOW_MS * 1000);
  return real_sync(fd);
}

int fdatasync(int fd) { return delayed_sync("fdatasync", fd); }
int fsync(int fd) { return delayed_sync("fsync", fd); }

// A write with O_DSYNC includes a sync.
ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
  if (fcntl(fd, F_GETFL) & O_DSYNC) usleep(SLOW_MS * 1000);
  return syscall(SYS_pwrite64, fd, bytes, length, offset);
}
