/*
 * A library for LD_PRELOAD that gives each process a slow disk. Flushes queue up, and each takes FLUSH_US. A file that is open
 * only for writing, such as a new chunk, also takes the time to write all of it.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <pthread.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static void wait_for_disk(int file) {
  static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
  static long free_at_us;
  struct stat status;
  struct timespec time;
  long bytes = (fcntl(file, F_GETFL) & O_ACCMODE) == O_WRONLY && fstat(file, &status) == 0 ? status.st_size : 0;
  clock_gettime(CLOCK_MONOTONIC, &time);
  long now_us = time.tv_sec * 1000000 + time.tv_nsec / 1000;
  pthread_mutex_lock(&lock);
  free_at_us = (free_at_us > now_us ? free_at_us : now_us) + FLUSH_US + bytes / BYTES_PER_US;
  time = (struct timespec){free_at_us / 1000000, free_at_us % 1000000 * 1000};
  pthread_mutex_unlock(&lock);
  while (clock_nanosleep(CLOCK_MONOTONIC, TIMER_ABSTIME, &time, 0)) continue;
}

int fsync(int file) {
  wait_for_disk(file);
  return syscall(SYS_fsync, file);
}

int fdatasync(int file) {
  wait_for_disk(file);
  return syscall(SYS_fdatasync, file);
}
