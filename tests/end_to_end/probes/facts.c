// Prints addresses, numbers of files, and the results of calls that differ between kernels.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/vfs.h>
#include <time.h>
#include <unistd.h>

#define SHOW(expression) show(#expression, (long)(expression))

// Older headers lack these names.
enum { POPULATE_WRITE = 23, GUARD_INSTALL = 102, NOEXEC_SEAL = 8, GET_MDWE = 66, DUPFD_QUERY = 1027, RANGE_CLOEXEC = 4 };
enum { DROPPABLE = 8, MIB = 1 << 20, SIGNAL_STACK_SIZE = 51 };

// Some file systems align a program of this size to a huge page.
const char padding[5 * MIB] = {1};

static void show(const char *name, long value) { printf("%s = %lx %d\n", name, value, value == -1 ? errno : 0); }

static char *map(long bytes, int kind) {
    return mmap(NULL, bytes, PROT_READ | PROT_WRITE, kind | MAP_ANONYMOUS, -1, 0);
}

static void *show_thread(void *unused) {
    SHOW(&unused);
    SHOW(malloc(8));
    return unused;
}

static void show_addresses(void) {
    pthread_t thread;
    SHOW(show);
    SHOW(printf);
    show_thread(NULL);
    pthread_create(&thread, NULL, show_thread, NULL);
    pthread_join(thread, NULL);
    long lengths[] = {1, MIB, 2 * MIB - 1, 3 * MIB, 4 * MIB, 4096L * MIB};
    for (int index = 0; index < 6; index++) {
        SHOW(map(lengths[index], MAP_PRIVATE));
        SHOW(map(lengths[index], MAP_SHARED));
    }
    char *grown = map(MIB, MAP_PRIVATE);
    *grown = 7;
    SHOW(grown = mremap(grown, MIB, 6 * MIB, MREMAP_MAYMOVE));
    SHOW(*grown);
    long length = 0;
    for (FILE *maps = fopen("/proc/self/maps", "r"); getc(maps) != EOF;) length++;
    SHOW(length);
}

static void show_file(const char *path, int flags) {
    struct stat status;
    struct statfs system;
    int file = open(path, flags, 0600);
    if (fstat(file, &status) || fstatfs(file, &system)) abort();
    printf("%s: %lu %lu %ld %ld %lx\n", path, status.st_dev, status.st_ino, status.st_size, status.st_blocks, system.f_type);
}

static void show_calls(void) {
    struct timespec resolution;
    clock_getres(CLOCK_MONOTONIC_COARSE, &resolution);
    SHOW(resolution.tv_nsec);
    SHOW(map(1, DROPPABLE));
    SHOW(getauxval(SIGNAL_STACK_SIZE));
    SHOW(getauxval(AT_HWCAP2));
    SHOW(madvise(map(1, MAP_PRIVATE), 1, POPULATE_WRITE));
    SHOW(madvise(map(1, MAP_PRIVATE), 1, GUARD_INSTALL));
    SHOW(syscall(SYS_membarrier, 0, 0, 0));
    SHOW(syscall(SYS_pkey_alloc, 0, 0));
    SHOW(prctl(GET_MDWE, 0, 0, 0, 0));
    SHOW(fcntl(1, DUPFD_QUERY, 1));
    int file = memfd_create("name", NOEXEC_SEAL);
    SHOW(syscall(SYS_close_range, file, file, RANGE_CLOEXEC));
    SHOW(fcntl(file, F_GETFD));
}

int main(void) {
    show_addresses();
    show_file("/usr/bin", O_RDONLY);
    show_file("/bin/sh", O_RDONLY);
    show_file("/proc/self/exe", O_RDONLY);
    show_file("/tmp/new", O_CREAT);
    show_file("new", O_CREAT);
    show_calls();
}
