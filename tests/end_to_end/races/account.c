// account LOCK WORKERS. Three workers add to one balance, and the exit code says whether a deposit was lost.
// LOCK: `broken` releases a mutex between the read and the write. `crossed` takes two mutexes in both orders.
// `mutex`, `spin`, `counting` and `backoff` are correct.
// WORKERS: `threads` or `processes`. With `masked`, threads also check that their signals stay as they are.
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef __x86_64__
#define SPIN_HINT "pause"
#else
#define SPIN_HINT "yield"
#endif

enum { WORKERS = 3, DEPOSITS = 60 };

static struct {
    pthread_mutex_t mutex;
    atomic_int is_taken;
    volatile long balance, rounds;
} *account;
static const char *lock;
static int is_masked;
static pthread_mutex_t pair[2] = {PTHREAD_MUTEX_INITIALIZER, PTHREAD_MUTEX_INITIALIZER};

static void back_off(unsigned *random) {
    *random = *random * 1103515245 + 12345;
    for (unsigned rounds = *random >> 29; rounds > 0; rounds--) __asm__ volatile(SPIN_HINT);
}

__attribute__((noinline)) void deposit(void) {
    int is_broken = !strcmp(lock, "broken"), counts = !strcmp(lock, "counting");
    int backs_off = !strcmp(lock, "backoff");
    if (counts || backs_off || !strcmp(lock, "spin")) {
        unsigned random = 1;
        while (atomic_exchange(&account->is_taken, 1)) {
            account->rounds += counts;
            if (backs_off) back_off(&random);
        }
        account->balance += 1;
        account->is_taken = 0;
        return;
    }
#ifdef __x86_64__
    __asm__ volatile("sub $128, %rsp; pushf; popf; add $128, %rsp"); // gdb's steps must not leave the trap flag set.
#endif
    pthread_mutex_lock(&account->mutex);
    long seen = account->balance;
    if (is_broken) {
        pthread_mutex_unlock(&account->mutex);
        pthread_mutex_lock(&account->mutex);
    }
    account->balance = seen + 1;
    pthread_mutex_unlock(&account->mutex);
}

__attribute__((noinline, cold)) void never_called(void) { puts("unreachable"); }

static void on_trap(int number) { _exit(number); }

static void expect_trap(int is_blocked, void (*handler)(int)) {
    sigset_t mask;
    struct sigaction action;
    pthread_sigmask(SIG_BLOCK, NULL, &mask);
    sigaction(SIGTRAP, NULL, &action);
    if (sigismember(&mask, SIGTRAP) != is_blocked || action.sa_handler != handler) {
        puts("SIGTRAP has changed");
        exit(2);
    }
}

static void on_user_signal(int number) { expect_trap(number == SIGUSR1, on_trap); }

static void check_signals(void) {
    sigset_t all, old;
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &old);
    usleep(100);
    expect_trap(1, on_trap);
    pthread_sigmask(SIG_SETMASK, &old, NULL);
    raise(SIGUSR1);
    expect_trap(0, on_trap);
}

static void take_both(pthread_mutex_t *first, pthread_mutex_t *second) {
    pthread_mutex_lock(first);
    pthread_mutex_lock(second);
    pthread_mutex_unlock(second);
    pthread_mutex_unlock(first);
}

static void *work(void *unused) {
    for (int count = 0; count < DEPOSITS; count++) {
        usleep(500);
        deposit();
        if (!strcmp(lock, "crossed")) take_both(&pair[count % 2], &pair[1 - count % 2]);
        if (is_masked) check_signals();
    }
    return unused;
}

int main(int count, char **words) {
    if (count != 3) never_called();
    lock = words[1];
    is_masked = !strcmp(words[2], "masked");
    account = mmap(NULL, 4096, PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);
    pthread_mutexattr_t shared;
    pthread_mutexattr_init(&shared);
    pthread_mutexattr_setpshared(&shared, PTHREAD_PROCESS_SHARED);
    pthread_mutex_init(&account->mutex, &shared);
    struct sigaction action = {.sa_handler = on_user_signal};
    sigfillset(&action.sa_mask);
    if (is_masked) sigaction(SIGUSR1, &action, NULL);
    signal(SIGTRAP, is_masked ? on_trap : SIG_IGN);

    if (!strcmp(words[2], "processes")) {
        for (int worker = 0; worker < WORKERS; worker++) {
            if (fork() == 0) _exit(work(NULL) != NULL);
        }
        while (wait(NULL) > 0) {}
    } else {
        pthread_t threads[WORKERS];
        for (int worker = 0; worker < WORKERS; worker++) pthread_create(&threads[worker], NULL, work, NULL);
        for (int worker = 0; worker < WORKERS; worker++) pthread_join(threads[worker], NULL);
    }
    expect_trap(0, is_masked ? on_trap : SIG_IGN);
    if (account->balance == WORKERS * DEPOSITS) return 0;
    puts("a deposit is lost");
    return 1;
}
