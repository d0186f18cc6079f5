/*
 * Runs a program of system calls, and prints one line with the result of each step.
 *
 *   interpreter mount|reference DIR OTHER_DIR < PROGRAM
 *
 * A step is a line such as `0 pwrite 1 4096 100 RWF_APPEND`: the process, the call, and its arguments. Descriptors and mappings are
 * named by slots, so a program stays valid if steps are removed. A name that begins with `@` is in OTHER_DIR. Process 0 exists at
 * the start. The driver opens no file on a mount: it passes each step to its process, and waits for the result.
 *
 * On the reference, each result is followed by a tab and the contents of the files a, b and c after that step.
 */
#define _GNU_SOURCE
#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <setjmp.h>
#include <signal.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/uio.h>
#include <unistd.h>

#ifndef RWF_NOAPPEND
#define RWF_NOAPPEND 0x20
#endif

enum { PROCESSES = 4, SLOTS = 4, WORDS = 8, LINE = 512, BUFFER_BYTES = 32 << 20, STEP_MS = 120000 };
/* The pipes have fixed numbers, so they are known after exec. Process P reads its steps from STEPS_IN + P. */
enum { STEPS_IN = 100, STEPS_OUT = 110, RESULTS_IN = 120, RESULTS_OUT = 121 };

struct message { int step; pid_t child; char text[LINE]; };
/* `path` is an O_PATH descriptor, which tells the size of the file. Closing it flushes nothing, and releases no lock. */
struct mapping { char *at; long offset, length; int path; };

static char **arguments, *words[WORDS], *buffer;
static int self, isReference, fds[SLOTS] = {-1, -1, -1, -1};
static struct mapping mappings[SLOTS];
static struct message result;
static sigjmp_buf afterFault;

#define IS(call) (strcmp(words[1], call) == 0)
#define SAY(...) snprintf(result.text, LINE, __VA_ARGS__)
#define NAMED(constant) {#constant, constant}

static const struct { const char *name; long value; } CONSTANTS[] = {
  NAMED(O_RDONLY), NAMED(O_WRONLY), NAMED(O_RDWR), NAMED(O_CREAT), NAMED(O_EXCL), NAMED(O_TRUNC), NAMED(O_APPEND), NAMED(O_SYNC),
  NAMED(O_DSYNC), NAMED(O_DIRECT), NAMED(O_CLOEXEC), NAMED(O_TMPFILE), NAMED(RWF_APPEND), NAMED(RWF_NOAPPEND), NAMED(RWF_SYNC),
  NAMED(RWF_DSYNC), NAMED(SEEK_SET), NAMED(SEEK_CUR), NAMED(SEEK_END), NAMED(SEEK_HOLE), NAMED(MAP_SHARED), NAMED(MAP_PRIVATE),
  NAMED(PROT_READ), NAMED(PROT_WRITE), NAMED(LOCK_SH), NAMED(LOCK_EX), NAMED(LOCK_UN), NAMED(F_SETLK), NAMED(F_GETLK),
  NAMED(F_OFD_SETLK), NAMED(F_OFD_GETLK), NAMED(F_RDLCK), NAMED(F_WRLCK), NAMED(F_UNLCK), NAMED(SA_RESTART),
  NAMED(RENAME_NOREPLACE), NAMED(RENAME_EXCHANGE), NAMED(FALLOC_FL_KEEP_SIZE), NAMED(FALLOC_FL_PUNCH_HOLE),
};

static void fail(const char *what) {
  fprintf(stderr, "interpreter: %s (errno %d)\n", what, errno);
  exit(2);
}

/* Argument `index` of the step: numbers and constants, joined by `|`. */
static long number(int index) {
  char copy[LINE], *rest = copy, *word;
  long value = 0;
  if (words[index + 2] == NULL) return 0;
  strcpy(copy, words[index + 2]);
  while ((word = strsep(&rest, "|"))) {
    char *end;
    long part = strtol(word, &end, 0);
    for (size_t at = 0; *end && at < sizeof CONSTANTS / sizeof *CONSTANTS; at++)
      if (strcmp(word, CONSTANTS[at].name) == 0) part = CONSTANTS[at].value, end = "";
    if (*end) fail(word);
    value |= part;
  }
  return value;
}

static const char *pathOf(int index) {
  static char paths[2][4096];
  const char *name = words[index + 2];
  snprintf(paths[index % 2], sizeof *paths, "%s/%s", arguments[*name == '@' ? 3 : 2], name + (*name == '@'));
  return paths[index % 2];
}

/* Local file systems differ in the alignment that O_DIRECT needs, and some refuse it. It changes no byte. */
static int openFlags(int index) { return number(index) & ~(isReference ? O_DIRECT : 0); }

/* Bytes that are not zero, and differ from step to step and from place to place. */
static char *pattern(long length) {
  if (length > BUFFER_BYTES) fail("the write is too long");
  uint64_t state = result.step + 1;
  for (long at = 0; at < length; at += 8) {
    state = state * 6364136223846793005u + 1442695040888963407u;
    *(uint64_t *)(buffer + at) = state | 0x0101010101010101u;
  }
  return buffer;
}

static void say(long value) { value < 0 ? SAY("%s", strerrorname_np(errno)) : SAY("%ld", value); }

/* The length and a hash of what is in the buffer. */
static void sayBytes(long length) {
  if (length < 0) return say(-1);
  uint64_t hash = 0;
  memset(buffer + length, 0, 8);
  for (long at = 0; at < length; at += 8) hash = ((hash ^ hash >> 29) + *(uint64_t *)(buffer + at)) * 0x9e3779b97f4a7c15u;
  SAY("%ld:%016llx", length, (unsigned long long)hash);
}

static void sayFile(const char *path) {
  int fd = open(path, O_RDONLY);
  if (fd < 0) return say(-1);
  long length = 0, count;
  while ((count = read(fd, buffer + length, BUFFER_BYTES - length)) > 0) length += count;
  sayBytes(count < 0 ? -1 : length);
  close(fd);
}

static void sayStat(int outcome, const struct stat *found) {
  if (outcome < 0) return say(-1);
  SAY("size=%ld mode=%o links=%d", (long)found->st_size, found->st_mode, (int)found->st_nlink);
}

static void sayNames(const char *path) {
  struct dirent **entries;
  int count = scandir(path, &entries, NULL, alphasort);
  if (count < 0) return say(-1);
  for (int at = 0, used = 0; at < count && used < LINE; at++)
    used += snprintf(result.text + used, LINE - used, "%s/", entries[at]->d_name);
}

/* Fills a slot with a new descriptor, and closes the one that it had. */
static void assign(int slot, int fd) {
  if (fd < 0) return say(-1);
  say(fds[slot] < 0 ? 0 : close(fds[slot]));
  fds[slot] = fd;
}

static void lock(int fd) {
  struct flock range = {.l_type = number(2), .l_whence = SEEK_SET, .l_start = number(3), .l_len = number(4)};
  int command = number(1), outcome = fcntl(fd, command, &range);
  /* If several locks are in the way, any of them may be reported. */
  if (outcome == 0 && (command == F_GETLK || command == F_OFD_GETLK)) SAY(range.l_type == F_UNLCK ? "free" : "locked");
  else say(outcome);
}

static int callOnDescriptor(void) {
  int slot = number(0), fd = fds[slot];
  struct stat found;
  if (IS("open")) assign(slot, open(pathOf(1), openFlags(2), 0644));
  else if (IS("dup")) assign(number(1), dup(fd));
  else if (IS("close")) say(close(fd)), fds[slot] = -1;
  else if (IS("setfl")) say(fcntl(fd, F_SETFL, openFlags(1)));
  else if (IS("write")) say(write(fd, pattern(number(1)), number(1)));
  else if (IS("pwrite")) {
    long length = number(2), half = length / 2;
    struct iovec parts[] = {{pattern(length), half}, {buffer + half, length - half}};
    say(pwritev2(fd, parts, 2, number(1), number(3)));
  }
  else if (IS("read")) sayBytes(read(fd, buffer, number(1)));
  else if (IS("pread")) sayBytes(pread(fd, buffer, number(2), number(1)));
  else if (IS("seek")) say(lseek(fd, number(1), number(2)));
  else if (IS("ftruncate")) say(ftruncate(fd, number(1)));
  else if (IS("fallocate")) say(fallocate(fd, number(3), number(1), number(2)));
  else if (IS("fsync")) say(fsync(fd));
  else if (IS("fdatasync")) say(fdatasync(fd));
  else if (IS("fchmod")) say(fchmod(fd, number(1)));
  else if (IS("fstat")) sayStat(fstat(fd, &found), &found);
  else if (IS("evict")) say((errno = posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED)) ? -1 : 0);
  else if (IS("flock")) say(flock(fd, number(1) | LOCK_NB));
  else if (IS("lock")) lock(fd);
  else return 0;
  return 1;
}

static int callOnName(void) {
  struct stat found;
  if (IS("stat")) sayStat(stat(pathOf(0), &found), &found);
  else if (IS("cat")) sayFile(pathOf(0));
  else if (IS("list")) sayNames(pathOf(0));
  else if (IS("truncate")) say(truncate(pathOf(0), number(1)));
  else if (IS("unlink")) say(unlink(pathOf(0)));
  else if (IS("link")) say(link(pathOf(0), pathOf(1)));
  else if (IS("rename")) say(renameat2(AT_FDCWD, pathOf(0), AT_FDCWD, pathOf(1), number(2)));
  else return 0;
  return 1;
}

static void unmap(struct mapping *mapping) {
  if (mapping->at != NULL) munmap(mapping->at, mapping->length), close(mapping->path);
  mapping->at = NULL;
}

static void map(struct mapping *mapping, int fd) {
  char path[64], *at = mmap(NULL, number(3), number(4), number(5), fd, number(2) & -getpagesize());
  if (at == MAP_FAILED) return say(-1);
  unmap(mapping);
  snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
  *mapping = (struct mapping){at, number(2) & -getpagesize(), number(3), open(path, O_PATH | O_CLOEXEC)};
  say(mapping->path < 0 ? -1 : 0);
}

static long least(long a, long b) { return a < b ? a : b; }

static void touchMapping(const struct mapping *mapping) {
  long start = number(1) % mapping->length, length = least(number(2), mapping->length - start);
  struct stat found;
  int signal = sigsetjmp(afterFault, 1);
  if (signal != 0) SAY(signal == SIGBUS ? "SIGBUS" : "SIGSEGV");
  else if (IS("load")) memcpy(buffer, mapping->at + start, length), sayBytes(length);
  else if (fstat(mapping->path, &found) < 0) say(-1);
  else {
    /* POSIX leaves open what becomes of bytes that are stored behind the end of the file. */
    length = least(length, found.st_size - mapping->offset - start);
    if (length > 0) memcpy(mapping->at + start, pattern(length), length);
    say(length > 0 ? length : 0);
  }
}

static int callOnMapping(void) {
  if (!(IS("mmap") || IS("munmap") || IS("msync") || IS("load") || IS("store"))) return 0;
  struct mapping *mapping = &mappings[number(0)];
  if (IS("mmap")) map(mapping, fds[number(1)]);
  else if (mapping->at == NULL) SAY("unmapped");
  else if (IS("munmap")) unmap(mapping), say(0);
  else if (IS("msync")) say(msync(mapping->at, mapping->length, MS_SYNC));
  else touchMapping(mapping);
  return 1;
}

static void onTimer(int signal) { (void)signal; }
static void onFault(int signal) { siglongjmp(afterFault, signal); }

static int setTimer(long everyUs, int flags) {
  sigaction(SIGALRM, &(struct sigaction){.sa_handler = onTimer, .sa_flags = flags}, NULL);
  return setitimer(ITIMER_REAL, &(struct itimerval){{0, everyUs}, {0, everyUs}}, NULL);
}

/* The new program gets the slots that stay open, and gives the result of this step. */
static void execute(void) {
  char state[LINE];
  for (int slot = 0; slot < SLOTS; slot++)
    if (fcntl(fds[slot], F_GETFD) != 0) fds[slot] = -1;
  snprintf(state, LINE, "%d %d %d %d %d", self, fds[0], fds[1], fds[2], fds[3]);
  setTimer(0, 0);
  execv("/proc/self/exe", (char *[]){arguments[0], arguments[1], arguments[2], arguments[3], state, NULL});
  fail("exec");
}

static void reply(void) {
  if (write(RESULTS_OUT, &result, sizeof result) < 0) fail("reply");
}

static void split(char *line) {
  for (int at = 0; at < WORDS; at++) words[at] = strsep(&line, " ");
}

static void serve(void) {
  struct message step;
  signal(SIGBUS, onFault);
  signal(SIGSEGV, onFault);
  /* The pipe ends with the driver. */
  while (TEMP_FAILURE_RETRY(read(STEPS_IN + self, &step, sizeof step)) == sizeof step) {
    result = (struct message){.step = step.step};
    split(step.text);
    if (IS("fork")) {
      if ((result.child = fork()) == 0) {
        self = number(0);
        continue;
      }
      say(result.child < 0 ? -1 : 0);
    }
    else if (IS("exec")) execute();
    else if (IS("exit")) _exit(0);
    else if (IS("timer")) say(setTimer(number(0), number(1)));
    else if (!callOnName() && !callOnMapping() && !callOnDescriptor()) fail(words[1]);
    reply();
  }
  _exit(0);
}

static void await(int fd) {
  if (poll(&(struct pollfd){fd, POLLIN, 0}, 1, STEP_MS) != 1) fail("a step did not end");
}

static void openPipe(int in, int out) {
  int ends[2];
  if (pipe(ends) < 0 || dup2(ends[0], in) < 0 || dup2(ends[1], out) < 0) fail("pipe");
  close(ends[0]), close(ends[1]);
}

/* `processes`: a pidfd for each. It becomes readable once the process has ended and closed its files. */
static void perform(struct message *step, int *processes) {
  char copy[LINE];
  split(strcpy(copy, step->text));
  int process = atoi(words[0]);
  if (processes[process] < 0 || (IS("fork") && processes[number(0)] >= 0)) return (void)SAY("skipped");
  if (write(STEPS_OUT + process, step, sizeof *step) < 0) fail("step");
  if (IS("exit")) {
    await(processes[process]);
    say(close(processes[process]));
    processes[process] = -1;
    return;
  }
  await(RESULTS_IN);
  if (read(RESULTS_IN, &result, sizeof result) < 0) fail("result");
  if (result.child > 0 && (processes[number(0)] = syscall(SYS_pidfd_open, result.child, 0)) < 0) fail("pidfd_open");
}

static void drive(void) {
  int processes[PROCESSES] = {-1, -1, -1, -1};
  struct message step = {0};
  /* Orphans become children of the driver, and nobody has to wait for a child. */
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  signal(SIGCHLD, SIG_IGN);
  umask(022);
  openPipe(RESULTS_IN, RESULTS_OUT);
  for (int process = 0; process < PROCESSES; process++) openPipe(STEPS_IN + process, STEPS_OUT + process);
  pid_t first = fork();
  if (first == 0) {
    for (int process = 0; process < PROCESSES; process++) close(STEPS_OUT + process);
    serve();
  }
  if ((processes[0] = syscall(SYS_pidfd_open, first, 0)) < 0) fail("pidfd_open");
  if (isReference && chdir(arguments[2]) < 0) fail("chdir");
  for (; fgets(step.text, LINE, stdin); step.step++) {
    step.text[strcspn(step.text, "\n")] = 0;
    perform(&step, processes);
    printf("%s", result.text);
    for (char name[] = "a"; isReference && *name <= 'c'; ++*name) sayFile(name), printf("\t%s", result.text);
    printf("\n");
    fflush(stdout);
  }
}

int main(int count, char **values) {
  arguments = values;
  if (count < 4) fail("usage: interpreter mount|reference DIR OTHER_DIR < PROGRAM");
  isReference = strcmp(values[1], "reference") == 0;
  buffer = aligned_alloc(4096, BUFFER_BYTES + 4096);
  if (count == 4) return drive(), 0;
  sscanf(values[4], "%d %d %d %d %d", &self, &fds[0], &fds[1], &fds[2], &fds[3]);
  say(0);
  reply();
  serve();
}
