/*
 * Usage: volume FOLDER MICROSECONDS
 *
 * Mounts a FUSE file system with one file, FOLDER/volume, which is kept in memory. Like a cloud volume, it completes every write
 * after a fixed time, works on many writes at once, and has no cache to flush. The program continues in the background, and exits
 * when the file system is unmounted and the file is closed.
 */
#define FUSE_USE_VERSION 312
#include <errno.h>
#include <fuse.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <unistd.h>

static const off_t volume_bytes = 4LL << 30;
static char *content;
static useconds_t write_micros;

static void *start(struct fuse_conn_info *connection, struct fuse_config *config) {
  connection->max_background = connection->congestion_threshold = 64;
  return NULL;
}

static int describe(const char *path, struct stat *status, struct fuse_file_info *file) {
  int is_root = strcmp(path, "/") == 0;
  if (!is_root && strcmp(path, "/volume") != 0) return -ENOENT;
  *status = (struct stat){.st_mode = is_root ? S_IFDIR | 0700 : S_IFREG | 0600, .st_nlink = 1, .st_size = volume_bytes};
  return 0;
}

static int read_volume(const char *path, char *bytes, size_t length, off_t offset, struct fuse_file_info *file) {
  if (offset + length > volume_bytes) return -EINVAL;
  memcpy(bytes, content + offset, length);
  return length;
}

static int write_volume(const char *path, const char *bytes, size_t length, off_t offset, struct fuse_file_info *file) {
  if (offset + length > volume_bytes) return -ENOSPC;
  memcpy(content + offset, bytes, length);
  usleep(write_micros);
  return length;
}

int main(int count, char **words) {
  write_micros = atoi(words[2]);
  content = mmap(NULL, volume_bytes, PROT_READ | PROT_WRITE, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0);
  if (content == MAP_FAILED) return EXIT_FAILURE;
  // By default, Linux may extend each sleep by 50 microseconds.
  prctl(PR_SET_TIMERSLACK, 1);
  struct fuse_operations operations = {.init = start, .getattr = describe, .read = read_volume, .write = write_volume};
  char *options[] = {words[0], "-o", "max_threads=64", words[1]};
  return fuse_main(4, options, &operations, NULL);
}
