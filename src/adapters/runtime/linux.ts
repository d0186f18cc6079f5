/** The kernel's constants for the calls in libc.ts. They have these values on Linux on x64 and arm64. */

// Files
export const AT_FDCWD = -100;
export const O_CLOEXEC = 0x80000;
export const O_NONBLOCK = 0x800;
export const RESOLVE_CACHED = 0x20n;
export const RWF_NOWAIT = 8;
export const SPLICE_F_NONBLOCK = 2;
export const SYS_OPENAT2 = 437;
export const FALLOC_KEEP_SIZE = 1;
export const FALLOC_PUNCH_HOLE = 2;
export const POSIX_FADV_RANDOM = 1;
export const POSIX_FADV_DONTNEED = 4;
export const MNT_DETACH = 2;
export const UMOUNT_NOFOLLOW = 8;

// fcntl
export const F_GETFL = 3;
export const F_SETFL = 4;
export const F_SETSIG = 10;
export const F_SETLEASE = 1024;
export const F_SETPIPE_SZ = 1031;
export const F_RDLCK = 0;
export const F_UNLCK = 2;

// inotify and poll
export const IN_CLOSE = 0x18;
export const IN_OPEN = 0x20;
export const IN_Q_OVERFLOW = 0x4000;
export const IN_CLOEXEC = 0x80000;
export const POLLIN = 1;
export const POLLERR = 8;
export const POLLNVAL = 32;

// Memory
export const PROT_NONE = 0;
export const PROT_READ = 1;
export const MAP_SHARED = 1;
export const MAP_FIXED = 0x10;
export const MAP_PRIVATE_ANONYMOUS = 0x22;
export const MAP_FAILED = -1n;
export const MADV_HUGEPAGE = 14;
export const MADV_POPULATE_READ = 22;
export const MFD_CLOEXEC = 1;

// Sockets
export const AF_UNIX = 1;
export const AF_INET = 2;
export const AF_INET6 = 10;
export const AF_NETLINK = 16;
export const SOCK_STREAM = 1;
export const SOCK_DGRAM = 2;
export const SOCK_NONBLOCK = 0x800;
export const SOCK_CLOEXEC = 0x80000;
export const SOL_SOCKET = 1;
export const IPPROTO_TCP = 6;
export const SO_RCVBUF = 8;
export const SO_BUF_LOCK = 72;
export const TCP_INFO = 11;
export const TCP_CONGESTION = 13;
export const TCP_NOTSENT_LOWAT = 25;
export const TCP_ESTABLISHED = 1;
export const TCP_LISTEN = 10;
export const SCM_RIGHTS = 1;
export const MSG_DONTWAIT = 0x40;
export const MSG_CMSG_CLOEXEC = 0x40000000;
export const SHUT_RDWR = 2;
export const SIOCOUTQ = 0x5411;
export const NETLINK_SOCK_DIAG = 4;
export const SOCK_DIAG_BY_FAMILY = 20;
export const NLM_F_REQUEST = 1;
