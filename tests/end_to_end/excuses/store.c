/* Appends to a log: `store DIRECTORY COUNT REACTION`. The last word says what it does after a failed write. */
#include <fcntl.h>
#include <pthread.h>
#include <semaphore.h>
#include <setjmp.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static sigjmp_buf before;

static void leave(int signal) { _exit(1); }
static void go_back(int signal) { siglongjmp(before, 1); }
static void follow_null(void) { *(volatile int *)0 = 1; }

static void react(const char *reaction) {
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    sem_t never;
    if (!strcmp(reaction, "abort")) {
        abort();
    } else if (!strcmp(reaction, "null")) {
        follow_null();
    } else if (!strcmp(reaction, "null-with-handler")) {
        signal(SIGSEGV, leave);
        follow_null();
    } else if (!strcmp(reaction, "probe")) {
        signal(SIGSEGV, go_back);
        if (!sigsetjmp(before, 1)) follow_null();
    } else if (!strcmp(reaction, "lock")) {
        signal(SIGTERM, leave);
        pthread_mutex_lock(&lock);
        pthread_mutex_lock(&lock);
    } else if (!strcmp(reaction, "semaphore")) {
        sem_init(&never, 0, 0);
        sem_wait(&never);
    } else if (!strcmp(reaction, "sleep")) {
        sleep(9999);
    } else if (!strcmp(reaction, "back-off")) {
        sleep(20);
    }
    exit(1);
}

int main(int count, char **words) {
    if (chdir(words[1])) return 3;
    int log = open("log", O_WRONLY | O_CREAT | O_APPEND, 0644);
    fputs("ready\n", stderr);
    for (int left = atoi(words[2]); left > 0; left--) {
        if (write(log, "record\n", 7) < 0) react(words[3]);
        usleep(50000);
    }
    return 0;
}
