// LD_PRELOAD library that lets the fault matrix control a running server's disk and wall clock. MATRIX_DISK
// names a directory whose "control" file holds the struct below. disk.ts is the controlling side.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct control {
  int32_t syncDelayMs, isStuck, isFailing, keepsSynced, clockOffsetSeconds;
  int32_t slowedCount, stuckCount, failedCount;
};

static struct control unset;
static volatile struct control *control = &unset;
static const char *folder;
static pthread_mutex_t copying = PTHREAD_MUTEX_INITIALIZER;
static int (*realClock)(clockid_t, struct timespec *);

static void require(int holds, const char *what) {
  if (holds) return;
  perror(what);
  abort();
}

__attribute__((constructor)) static void mapControl(void) {
  char path[PATH_MAX];
  realClock = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
  folder = getenv("MATRIX_DISK");
  require(folder != NULL, "preload: MATRIX_DISK is not set");
  snprintf(path, sizeof path, "%s/control", folder);
  int file = open(path, O_RDWR);
  void *mapped = mmap(NULL, sizeof unset, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  require(mapped != MAP_FAILED, "preload: cannot map the control file");
  control = mapped;
  close(file);
}

// Saves a copy of the file, named after its inode number. Only these copies survive a simulated power loss.
static void keepSynced(int file) {
  char opened[64], copy[PATH_MAX], kept[PATH_MAX];
  struct stat status;
  if (fstat(file, &status) != 0 || !S_ISREG(status.st_mode)) return;
  snprintf(opened, sizeof opened, "/proc/self/fd/%d", file);
  snprintf(copy, sizeof copy, "%s/copy", folder);
  snprintf(kept, sizeof kept, "%s/%llu", folder, (unsigned long long)status.st_ino);
  pthread_mutex_lock(&copying);
  int from = open(opened, O_RDONLY), to = open(copy, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  ssize_t count;
  while ((count = sendfile(to, from, NULL, 1 << 24)) > 0) continue;
  require(count == 0 && rename(copy, kept) == 0, "preload: cannot keep a synced file");
  close(from);
  close(to);
  pthread_mutex_unlock(&copying);
}

static int syncFile(long call, int file) {
  if (control->syncDelayMs > 0) {
    usleep(control->syncDelayMs * 1000);
    __sync_fetch_and_add(&control->slowedCount, 1);
  }
  if (control->isStuck) __sync_fetch_and_add(&control->stuckCount, 1);
  while (control->isStuck) usleep(5000);
  if (control->isFailing) {
    __sync_fetch_and_add(&control->failedCount, 1);
    errno = EIO;
    return -1;
  }
  if (control->keepsSynced) keepSynced(file);
  return syscall(call, file);
}

int fsync(int file) { return syncFile(SYS_fsync, file); }
int fdatasync(int file) { return syncFile(SYS_fdatasync, file); }

int clock_gettime(clockid_t clock, struct timespec *now) {
  // Other libraries' constructors may call this function before `mapControl` has run.
  int result = realClock != NULL ? realClock(clock, now) : syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += control->clockOffsetSeconds;
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  struct timespec exact;
  (void)zone;
  clock_gettime(CLOCK_REALTIME, &exact);
  now->tv_sec = exact.tv_sec;
  now->tv_usec = exact.tv_nsec / 1000;
  return 0;
}
