/*
 * A library for LD_PRELOAD that adds SYNC_DELAY_MICROS to every sync, in the thread that makes the call. Redis syncs with
 * fdatasync, and kvorum with writes to a file that is opened with O_DSYNC.
 */
#define _GNU_SOURCE
#include <fcntl.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

static useconds_t delay_micros;

__attribute__((constructor)) static void read_delay(void) {
  delay_micros = atoi(getenv("SYNC_DELAY_MICROS"));
}

static void delay_if_synchronous(int fd) {
  int flags = fcntl(fd, F_GETFL);
  if (flags != -1 && (flags & O_DSYNC)) usleep(delay_micros);
}

int fsync(int fd) {
  usleep(delay_micros);
  return syscall(SYS_fsync, fd);
}

int fdatasync(int fd) {
  usleep(delay_micros);
  return syscall(SYS_fdatasync, fd);
}

ssize_t pwrite64(int fd, const void *bytes, size_t length, off64_t offset) {
  delay_if_synchronous(fd);
  return syscall(SYS_pwrite64, fd, bytes, length, offset);
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t offset) {
  delay_if_synchronous(fd);
  return syscall(SYS_pwritev, fd, parts, count, offset, 0);
}

ssize_t pwrite(int fd, const void *bytes, size_t length, off_t offset) {
  return pwrite64(fd, bytes, length, offset);
}

ssize_t pwritev(int fd, const struct iovec *parts, int count, off_t offset) {
  return pwritev64(fd, parts, count, offset);
}
