/*
 * Faults of a mounted ext4 file system. Needs root.
 *   disk-faults cut DIR    discards what was not flushed, and makes all further I/O fail with EIO
 *   disk-faults hang DIR   blocks writes to open files, and every access to a path, until standard input closes
 */
#include <err.h>
#include <fcntl.h>
#include <stdio.h>
#include <string.h>
#include <sys/ioctl.h>
#include <sys/mount.h>
#include <unistd.h>

#define SHUT_DOWN _IOR('X', 125, unsigned)
#define WITHOUT_FLUSH 2
#define FREEZE _IOWR('X', 119, int)
#define THAW _IOWR('X', 120, int)

static void hang(const char *path, int dir) {
  /* A FUSE mount whose requests nobody reads blocks every lookup. */
  char options[100];
  snprintf(options, sizeof options, "fd=%d,rootmode=40000,user_id=0,group_id=0", open("/dev/fuse", O_RDWR));
  if (mount("hung", path, "fuse", 0, options)) err(1, "mount");
  if (ioctl(dir, FREEZE, 0)) err(1, "freeze");
  close(STDOUT_FILENO);
  while (getchar() != EOF) continue;
  if (ioctl(dir, THAW, 0)) err(1, "thaw");
  if (umount2(path, MNT_DETACH)) err(1, "unmount");
}

int main(int count, char **words) {
  if (count != 3) errx(2, "usage: disk-faults cut|hang DIR");
  int dir = open(words[2], O_RDONLY);
  /* Both faults affect a whole file system, so they must never reach the one below an empty mount point. */
  if (faccessat(dir, "lost+found/test-disk", F_OK, 0)) err(1, "%s is not a test disk", words[2]);
  unsigned mode = WITHOUT_FLUSH;
  if (strcmp(words[1], "hang") == 0) hang(words[2], dir);
  else if (ioctl(dir, SHUT_DOWN, &mode)) err(1, "shut down");
  return 0;
}
