// LD_PRELOAD library that lets the fault matrix control a running server's disk and wall clock. MATRIX_DISK
// names a directory whose "control" file holds the struct below. disk.ts is the controlling side.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/sendfile.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

struct control {
  int32_t syncDelayMs, isStuck, isFailing, keepsSynced, ignoresDirectorySyncs, clockOffsetSeconds;
  int32_t slowedCount, stuckCount, failedCount, ignoresSyncFlag, ignoredFlagCount, logSyncCount;
};

static struct control defaultControl;
static volatile struct control *control = &defaultControl;
static const char *diskDir;
static pthread_mutex_t copyMutex = PTHREAD_MUTEX_INITIALIZER;
static int (*realClockGettime)(clockid_t, struct timespec *);

static void require(int condition, const char *message) {
  if (condition) return;
  perror(message);
  abort();
}

__attribute__((constructor)) static void mapControl(void) {
  char path[PATH_MAX];
  realClockGettime = (int (*)(clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");
  diskDir = getenv("MATRIX_DISK");
  require(diskDir != NULL, "preload: MATRIX_DISK is not set");
  snprintf(path, sizeof path, "%s/control", diskDir);
  int fd = open(path, O_RDWR);
  void *mapping = mmap(NULL, sizeof defaultControl, PROT_READ | PROT_WRITE, MAP_SHARED, fd, 0);
  require(mapping != MAP_FAILED, "preload: cannot map the control file");
  control = mapping;
  close(fd);
}

// Skips the holes. Copying a log's preallocated space would make the disk so slow that the server would never use
// O_DSYNC.
static int copyContents(int sourceFd, int targetFd) {
  for (off_t start = 0; (start = lseek(sourceFd, start, SEEK_DATA)) >= 0;) {
    off_t end = lseek(sourceFd, start, SEEK_HOLE);
    if (end < 0) break;
    if (lseek(targetFd, start, SEEK_SET) < 0 || sendfile(targetFd, sourceFd, &start, end - start) < 0) return 0;
  }
  return errno == ENXIO && ftruncate(targetFd, lseek(sourceFd, 0, SEEK_END)) == 0;
}

// Writes the line "<inode number> <name>" for each file in the directory.
static int copyEntries(int sourceFd, int targetFd) {
  DIR *dir = fdopendir(dup(sourceFd));
  if (dir == NULL) return 0;
  int isComplete = 1;
  for (struct dirent *entry; (entry = readdir(dir)) != NULL;)
    if (entry->d_type == DT_REG)
      isComplete &= dprintf(targetFd, "%llu %s\n", (unsigned long long)entry->d_ino, entry->d_name) > 0;
  closedir(dir);
  return isComplete;
}

// Saves a copy of the file or directory, named after its inode number. Only these copies survive a simulated
// power loss.
static void saveSyncedCopy(int fd) {
  char sourcePath[64], tempPath[PATH_MAX], savedPath[PATH_MAX];
  struct stat status;
  if (fstat(fd, &status) != 0) return;
  int isDirectory = S_ISDIR(status.st_mode);
  if (isDirectory ? control->ignoresDirectorySyncs : !S_ISREG(status.st_mode)) return;
  snprintf(sourcePath, sizeof sourcePath, "/proc/self/fd/%d", fd);
  snprintf(tempPath, sizeof tempPath, "%s/copy", diskDir);
  snprintf(savedPath, sizeof savedPath, "%s/%llu", diskDir, (unsigned long long)status.st_ino);
  pthread_mutex_lock(&copyMutex);
  int sourceFd = open(sourcePath, O_RDONLY), targetFd = open(tempPath, O_WRONLY | O_CREAT | O_TRUNC, 0600);
  int isCopied = (isDirectory ? copyEntries : copyContents)(sourceFd, targetFd);
  require(isCopied && rename(tempPath, savedPath) == 0, "preload: cannot save a copy of the synced file");
  close(sourceFd);
  close(targetFd);
  pthread_mutex_unlock(&copyMutex);
}

// Adds one write to the saved copy of its file. A write with O_DSYNC makes nothing else durable.
static void saveSyncedWrite(int fd, const void *bytes, ssize_t count, off_t offset) {
  char savedPath[PATH_MAX];
  struct stat status;
  if (fstat(fd, &status) != 0) return;
  snprintf(savedPath, sizeof savedPath, "%s/%llu", diskDir, (unsigned long long)status.st_ino);
  pthread_mutex_lock(&copyMutex);
  int targetFd = open(savedPath, O_WRONLY | O_CREAT, 0600);
  require(syscall(SYS_pwrite64, targetFd, bytes, count, offset) == count, "preload: cannot save a synced write");
  close(targetFd);
  pthread_mutex_unlock(&copyMutex);
}

static int isTransactionLog(int fd) {
  char linkPath[64], path[PATH_MAX] = "";
  snprintf(linkPath, sizeof linkPath, "/proc/self/fd/%d", fd);
  return readlink(linkPath, path, sizeof path - 1) > 0 && strstr(path, "/version-2/log.") != NULL;
}

// Counts and delays a sync. Returns false, with errno set, if the sync must fail.
static int applySyncFaults(int fd) {
  if (isTransactionLog(fd)) __sync_fetch_and_add(&control->logSyncCount, 1);
  if (control->syncDelayMs > 0) {
    usleep(control->syncDelayMs * 1000);
    __sync_fetch_and_add(&control->slowedCount, 1);
  }
  if (control->isStuck) __sync_fetch_and_add(&control->stuckCount, 1);
  while (control->isStuck) usleep(5000);
  if (control->isFailing) {
    __sync_fetch_and_add(&control->failedCount, 1);
    errno = EIO;
    return 0;
  }
  return 1;
}

static int syncFile(long syscallNumber, int fd) {
  if (!applySyncFaults(fd)) return -1;
  control->ignoredFlagCount = 0;
  if (control->keepsSynced) saveSyncedCopy(fd);
  return syscall(syscallNumber, fd);
}

int fsync(int fd) { return syncFile(SYS_fsync, fd); }
int fdatasync(int fd) { return syncFile(SYS_fdatasync, fd); }

// With O_DSYNC, the kernel copies the data to the page cache, and then syncs it.
ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
  ssize_t count = syscall(SYS_pwrite64, fd, bytes, length, offset);
  if (count <= 0 || (fcntl(fd, F_GETFL) & O_DSYNC) == 0) return count;
  if (control->ignoresSyncFlag) {
    __sync_fetch_and_add(&control->ignoredFlagCount, 1);
    return count;
  }
  if (!applySyncFaults(fd)) return -1;
  if (control->keepsSynced) saveSyncedWrite(fd, bytes, count, offset);
  return count;
}

int clock_gettime(clockid_t clock, struct timespec *now) {
  // Other libraries' constructors may call this function before `mapControl` has run.
  int result = realClockGettime != NULL ? realClockGettime(clock, now) : syscall(SYS_clock_gettime, clock, now);
  if (result == 0 && (clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE))
    now->tv_sec += control->clockOffsetSeconds;
  return result;
}

int gettimeofday(struct timeval *restrict now, void *restrict zone) {
  struct timespec ts;
  (void)zone;
  clock_gettime(CLOCK_REALTIME, &ts);
  now->tv_sec = ts.tv_sec;
  now->tv_usec = ts.tv_nsec / 1000;
  return 0;
}
