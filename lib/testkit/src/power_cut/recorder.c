// Records in order what a process changes below one directory, and when it syncs. recording.rs builds this library, loads
// it into a separate process with LD_PRELOAD, and reads the records.
//
// Syncs are recorded but not carried out: disk.rs computes what would have survived. A lock is held around each change and
// its record, so that the records are in the order of the changes.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <stdarg.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

enum { CREATE = 1, CREATE_DIR, WRITE, RESIZE, SYNC, SYNC_DATA, RENAME, REMOVE, UNKNOWN };

// Followed by the name, relative to the directory, and by the data: what was written, or the new name.
struct record {
    uint32_t what, name_length;
    uint64_t file, at, length, data_length;
};

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static char root[PATH_MAX];
static size_t root_length;
static int records = -1;

__attribute__((constructor)) static void begin(void) {
    const char *directory = getenv("NETGUARD_RECORD_BELOW"), *file = getenv("NETGUARD_RECORD_TO");
    if (!directory || !file || strlen(directory) >= sizeof root) return;
    strcpy(root, directory);
    root_length = strlen(root);
    records = syscall(SYS_openat, AT_FDCWD, file, O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
    if (records < 0) abort();
}

// The thread of a store may still close its files when the process ends. Keeping the lock ends it between two records.
__attribute__((destructor)) static void end(void) { pthread_mutex_lock(&lock); }

static void put(const void *bytes, size_t length) {
    while (length > 0) {
        long written = syscall(SYS_write, records, bytes, length);
        if (written <= 0) abort();
        bytes = (const char *)bytes + written;
        length -= written;
    }
}

static void note(int what, const char *name, uint64_t file, uint64_t at, uint64_t length, const void *data,
                 size_t data_length) {
    struct record record = {what, strlen(name), file, at, length, data_length};
    put(&record, sizeof record);
    put(name, record.name_length);
    put(data, data_length);
}

// Returns the part of an absolute path after the directory, or NULL for a path outside it.
static const char *below(const char *path) {
    if (records < 0 || strncmp(path, root, root_length) != 0) return NULL;
    if (path[root_length] == 0) return path + root_length;
    return path[root_length] == '/' ? path + root_length + 1 : NULL;
}

static const char *below_of_descriptor(int descriptor, char *path) {
    char link[64];
    if (records < 0 || descriptor == records) return NULL;
    snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
    long length = syscall(SYS_readlinkat, AT_FDCWD, link, path, PATH_MAX - 1);
    if (length <= 0) return NULL;
    path[length] = 0;
    return below(path);
}

static const char *below_at(int directory, const char *name, char *path) {
    if (name[0] == '/') return below(name);
    if (directory == AT_FDCWD || !below_of_descriptor(directory, path)) return NULL;
    size_t length = strlen(path);
    snprintf(path + length, PATH_MAX - length, "/%s", name);
    return below(path);
}

static uint64_t inode(int descriptor) {
    struct stat found;
    return fstat(descriptor, &found) == 0 ? found.st_ino : 0;
}

static int open_file(int directory, const char *name, int flags, mode_t mode) {
    char path[PATH_MAX];
    const char *ours = below_at(directory, name, path);
    if (!ours) return syscall(SYS_openat, directory, name, flags, mode);
    pthread_mutex_lock(&lock);
    int is_new = (flags & O_CREAT) && syscall(SYS_faccessat, directory, name, F_OK) != 0;
    int opened = syscall(SYS_openat, directory, name, flags, mode);
    int error = errno;
    if (opened >= 0 && is_new) note(CREATE, ours, inode(opened), 0, 0, NULL, 0);
    if (opened >= 0 && !is_new && (flags & O_TRUNC)) note(RESIZE, ours, inode(opened), 0, 0, NULL, 0);
    pthread_mutex_unlock(&lock);
    errno = error;
    return opened;
}

#define MODE(flags, mode)              \
    mode_t mode = 0;                   \
    if ((flags) & (O_CREAT | __O_TMPFILE)) { \
        va_list rest;                  \
        va_start(rest, flags);         \
        mode = va_arg(rest, mode_t);   \
        va_end(rest);                  \
    }

int open(const char *name, int flags, ...) { MODE(flags, mode) return open_file(AT_FDCWD, name, flags, mode); }
int open64(const char *name, int flags, ...) { MODE(flags, mode) return open_file(AT_FDCWD, name, flags, mode); }
int openat(int directory, const char *name, int flags, ...) {
    MODE(flags, mode) return open_file(directory, name, flags, mode);
}
int openat64(int directory, const char *name, int flags, ...) {
    MODE(flags, mode) return open_file(directory, name, flags, mode);
}

static ssize_t write_file(int file, const void *data, size_t length, int has_place, off_t at) {
    char path[PATH_MAX];
    const char *ours = below_of_descriptor(file, path);
    if (ours) pthread_mutex_lock(&lock);
    long written = has_place ? syscall(SYS_pwrite64, file, data, length, at) : syscall(SYS_write, file, data, length);
    int error = errno;
    if (ours) {
        if (!has_place && written > 0) at = lseek(file, 0, SEEK_CUR) - written;
        if (written > 0) note(WRITE, ours, inode(file), at, written, data, written);
        pthread_mutex_unlock(&lock);
    }
    errno = error;
    return written;
}

ssize_t write(int file, const void *data, size_t length) { return write_file(file, data, length, 0, 0); }
ssize_t pwrite(int file, const void *data, size_t length, off_t at) { return write_file(file, data, length, 1, at); }
ssize_t pwrite64(int file, const void *data, size_t length, off_t at) { return write_file(file, data, length, 1, at); }
// Writes only the first buffer: callers handle partial writes.
ssize_t writev(int file, const struct iovec *parts, int count) {
    for (int i = 0; i < count; i++)
        if (parts[i].iov_len > 0) return write_file(file, parts[i].iov_base, parts[i].iov_len, 0, 0);
    return 0;
}

static int resize(int file, off_t length) {
    char path[PATH_MAX];
    const char *ours = below_of_descriptor(file, path);
    if (!ours) return syscall(SYS_ftruncate, file, length);
    pthread_mutex_lock(&lock);
    int done = syscall(SYS_ftruncate, file, length);
    int error = errno;
    if (done == 0) note(RESIZE, ours, inode(file), 0, length, NULL, 0);
    pthread_mutex_unlock(&lock);
    errno = error;
    return done;
}
int ftruncate(int file, off_t length) { return resize(file, length); }
int ftruncate64(int file, off_t length) { return resize(file, length); }

static int sync_file(int file, int what, int system_call) {
    char path[PATH_MAX];
    const char *ours = below_of_descriptor(file, path);
    if (!ours) return syscall(system_call, file);
    pthread_mutex_lock(&lock);
    note(what, ours, inode(file), 0, 0, NULL, 0);
    pthread_mutex_unlock(&lock);
    return 0;
}
int fsync(int file) { return sync_file(file, SYNC, SYS_fsync); }
int fdatasync(int file) { return sync_file(file, SYNC_DATA, SYS_fdatasync); }
// This call guarantees nothing after a power cut: it flushes neither the device's cache nor the file's length.
int sync_file_range(int file, off_t at, off_t length, unsigned flags) {
    (void)file, (void)at, (void)length, (void)flags;
    return 0;
}

static int rename_file(int from_directory, const char *from, int to_directory, const char *to, unsigned flags) {
    char from_path[PATH_MAX], to_path[PATH_MAX];
    const char *ours = below_at(from_directory, from, from_path), *target = below_at(to_directory, to, to_path);
    if (!ours && !target) return syscall(SYS_renameat2, from_directory, from, to_directory, to, flags);
    pthread_mutex_lock(&lock);
    int done = syscall(SYS_renameat2, from_directory, from, to_directory, to, flags);
    int error = errno;
    if (done == 0) {
        int known = ours && target && flags == 0;
        note(known ? RENAME : UNKNOWN, ours ? ours : "rename", 0, 0, 0, target ? target : "", target ? strlen(target) : 0);
    }
    pthread_mutex_unlock(&lock);
    errno = error;
    return done;
}
int rename(const char *from, const char *to) { return rename_file(AT_FDCWD, from, AT_FDCWD, to, 0); }
int renameat(int a, const char *from, int b, const char *to) { return rename_file(a, from, b, to, 0); }
int renameat2(int a, const char *from, int b, const char *to, unsigned flags) { return rename_file(a, from, b, to, flags); }

static int remove_file(int directory, const char *name, int flags) {
    char path[PATH_MAX];
    const char *ours = below_at(directory, name, path);
    if (!ours) return syscall(SYS_unlinkat, directory, name, flags);
    pthread_mutex_lock(&lock);
    int done = syscall(SYS_unlinkat, directory, name, flags);
    int error = errno;
    if (done == 0) note(REMOVE, ours, 0, 0, 0, NULL, 0);
    pthread_mutex_unlock(&lock);
    errno = error;
    return done;
}
int unlink(const char *name) { return remove_file(AT_FDCWD, name, 0); }
int rmdir(const char *name) { return remove_file(AT_FDCWD, name, AT_REMOVEDIR); }
int unlinkat(int directory, const char *name, int flags) { return remove_file(directory, name, flags); }

static int create_directory(int directory, const char *name, mode_t mode) {
    char path[PATH_MAX];
    struct stat found;
    const char *ours = below_at(directory, name, path);
    if (!ours) return syscall(SYS_mkdirat, directory, name, mode);
    pthread_mutex_lock(&lock);
    int done = syscall(SYS_mkdirat, directory, name, mode);
    int error = errno;
    if (done == 0 && fstatat(directory, name, &found, 0) == 0) note(CREATE_DIR, ours, found.st_ino, 0, 0, NULL, 0);
    pthread_mutex_unlock(&lock);
    errno = error;
    return done;
}
int mkdir(const char *name, mode_t mode) { return create_directory(AT_FDCWD, name, mode); }
int mkdirat(int directory, const char *name, mode_t mode) { return create_directory(directory, name, mode); }

// The standard library has a fallback for these calls.
ssize_t copy_file_range(int a, off64_t *b, int c, off64_t *d, size_t e, unsigned f) {
    (void)a, (void)b, (void)c, (void)d, (void)e, (void)f;
    errno = ENOSYS;
    return -1;
}
ssize_t sendfile(int a, int b, off_t *c, size_t d) {
    (void)a, (void)b, (void)c, (void)d;
    errno = ENOSYS;
    return -1;
}
ssize_t sendfile64(int a, int b, off64_t *c, size_t d) { return sendfile(a, b, (off_t *)c, d); }

// Records a call that this library does not support, so that the test fails.
static void unknown(const char *ours, const char *what) {
    if (!ours) return;
    pthread_mutex_lock(&lock);
    note(UNKNOWN, what, 0, 0, 0, ours, strlen(ours));
    pthread_mutex_unlock(&lock);
}
static void *map(void *address, size_t length, int protection, int flags, int file, off_t at) {
    char path[PATH_MAX];
    if ((flags & MAP_SHARED) && (protection & PROT_WRITE) && file >= 0) unknown(below_of_descriptor(file, path), "mmap");
    return (void *)syscall(SYS_mmap, address, length, protection, flags, file, at);
}
void *mmap(void *a, size_t b, int c, int d, int e, off_t f) { return map(a, b, c, d, e, f); }
void *mmap64(void *a, size_t b, int c, int d, int e, off64_t f) { return map(a, b, c, d, e, f); }
int linkat(int a, const char *from, int b, const char *to, int flags) {
    char path[PATH_MAX];
    unknown(below_at(b, to, path), "link");
    return syscall(SYS_linkat, a, from, b, to, flags);
}
int link(const char *from, const char *to) { return linkat(AT_FDCWD, from, AT_FDCWD, to, 0); }
int posix_fallocate64(int file, off64_t at, off64_t length) {
    char path[PATH_MAX];
    unknown(below_of_descriptor(file, path), "fallocate");
    return syscall(SYS_fallocate, file, 0, at, length) == 0 ? 0 : errno;
}
int fallocate64(int file, int mode, off64_t at, off64_t length) {
    char path[PATH_MAX];
    unknown(below_of_descriptor(file, path), "fallocate");
    return syscall(SYS_fallocate, file, mode, at, length);
}
