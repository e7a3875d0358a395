// Changes files in the current directory from several places. `stacks.rs` compares their stacks.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <linux/aio_abi.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/syscall.h>
#include <unistd.h>

#define SEPARATE __attribute__((noinline))

// Each function has a step after its last call, so that the compiler keeps its frame.
static volatile int steps;
static volatile int rounds = 2;

static void check(int is_done) {
    if (!is_done) {
        perror("stacks.c");
        exit(1);
    }
}

SEPARATE void save(void) {
    int file = open("new", O_CREAT | O_WRONLY, 0600);
    check(write(file, "x", 1) == 1);
    check(fsync(file) == 0);
    check(close(file) == 0);
    check(rename("new", "state") == 0);
}

SEPARATE static void checkpoint(void) {
    save();
    steps += 1;
}

SEPARATE static void install(void) {
    save();
    steps += 2;
}

// The process ends before its request does.
SEPARATE static void sync_later(void) {
    aio_context_t context = 0;
    struct iocb request = {.aio_lio_opcode = IOCB_CMD_FSYNC, .aio_fildes = open(".", O_RDONLY)};
    struct iocb *requests[] = {&request};
    check(syscall(SYS_io_setup, 1, &context) == 0);
    check(syscall(SYS_io_submit, context, 1, requests) == 1);
}

#ifdef LOADS
// Each library gets the addresses of the one before it.
SEPARATE static void save_in_libraries(char **paths) {
    for (; *paths; paths++) {
        void *library = dlopen(*paths, RTLD_NOW);
        check(library != NULL);
        ((void (*)(void))dlsym(library, "save"))();
        dlclose(library);
    }
}
#endif

int main(int count, char **arguments) {
#ifdef LOADS
    save_in_libraries(arguments + 1);
    return 0;
#endif
    if (count > 1) {
        sync_later();
        return 0;
    }
    for (int round = 0; round < rounds; round++) {
        checkpoint();
        install();
    }
    return 0;
}
