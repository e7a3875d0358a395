// Loops of each kind that the simulator has to recognize. The argument names one.
#define _GNU_SOURCE
#include <dirent.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <semaphore.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/auxv.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#ifdef __x86_64__
#include <cpuid.h>
#include <x86intrin.h>
#define spin_hint _mm_pause
#define LEAVE_REMAINS(count) __asm__ volatile("mov %0, %%r11; mov $0, %%r11b" : : "r"(count) : "r11")

static long cycles(void) { return __rdtsc(); }
#else
#define spin_hint() __asm__ volatile("yield")
#define LEAVE_REMAINS(count) __asm__ volatile("mov x11, %0" : : "r"(count) : "x11")

// Counts at 2 GHz, as the simulated x86-64 does.
static long cycles(void) {
    long count, frequency;
    __asm__ volatile("mrs %0, cntvct_el0; mrs %1, cntfrq_el0" : "=r"(count), "=r"(frequency));
    return count * (2000000000 / frequency);
}
#endif

static volatile int done;
static volatile long shared_rounds;
static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static pthread_spinlock_t spinlock;
static sem_t ping, pong;

static long now(void) {
    struct timespec time;
    clock_gettime(CLOCK_MONOTONIC, &time);
    return time.tv_sec * 1000000000 + time.tv_nsec;
}

static void *finish(void *delay_ms) {
    usleep((long)delay_ms * 1000);
    pthread_mutex_lock(&mutex);
    done = 1;
    pthread_mutex_unlock(&mutex);
    return NULL;
}

static void finish_after(long delay_ms) {
    pthread_t thread;
    pthread_create(&thread, NULL, finish, (void *)delay_ms);
}

static int records(int count) {
    int file = open("/tmp/records", O_RDWR | O_CREAT, 0600);
    if (ftruncate(file, 8 * count)) abort();
    return file;
}

// Loops that wait for another thread, and count their rounds.

static long count_in_register(void) {
    long rounds = 0;
    for (finish_after(200); !done;) rounds++;
    return rounds;
}

static long count_in_32_bits(void) {
    unsigned rounds = 0;
    for (finish_after(200); !done;) rounds++;
    return rounds;
}

// The upper bytes of a register keep a part of the count, as in code without optimization.
static long count_with_remains(void) {
    long rounds = 0;
    for (finish_after(20); !done; rounds++) LEAVE_REMAINS(rounds);
    return rounds;
}

static long count_in_memory(void) {
    for (int wait = 0; wait < 2; wait++, done = 0)
        for (finish_after(100); !done;) __sync_fetch_and_add(&shared_rounds, 3);
    return shared_rounds;
}

static long count_down_from_far(void) {
    long left = 1000000000000000;
    for (finish_after(200); !done && left > 0;) left--;
    return done ? left : 0;
}

static long count_around_lock(void) {
    long rounds = 0;
    int seen = 0;
    for (finish_after(200); !seen; rounds++) {
        pthread_mutex_lock(&mutex);
        seen = done;
        pthread_mutex_unlock(&mutex);
    }
    return rounds;
}

// The lock is free only in the innermost function.
__attribute__((noinline)) static void let_others_in(void) {
    pthread_spin_unlock(&spinlock);
    __asm__ volatile("" ::: "memory");
    pthread_spin_lock(&spinlock);
    __asm__ volatile("" ::: "memory");
}

static void *finish_under_spinlock(void *unused) {
    usleep(20000);
    pthread_spin_lock(&spinlock);
    done = 1;
    pthread_spin_unlock(&spinlock);
    return unused;
}

static long count_with_spinlock(void) {
    pthread_t thread;
    long rounds = 0;
    pthread_spin_init(&spinlock, 0);
    pthread_spin_lock(&spinlock);
    for (pthread_create(&thread, NULL, finish_under_spinlock, NULL); !done; rounds++) let_others_in();
    return rounds;
}

static long count_with_inner_loop(void) {
    long rounds = 0;
    for (finish_after(20); !done; rounds++)
        for (int index = 0; index < 100; index++) spin_hint();
    return rounds;
}

// Loops that compute. Their results must be those of a real CPU.

static long count_to_limit(void) {
    long rounds = 0;
    for (finish_after(1); !done && rounds != 700000001;) rounds++;
    return rounds;
}

static long count_rare_rounds(void) {
    for (long round = 1; round < 1L << 29; round++)
        if (__builtin_expect((round & 0x7ffffff) == 0, 0)) shared_rounds++;
    return shared_rounds;
}

static long delay(void) {
    long sum = 0;
    for (long round = 0; round != 1000000000000; round++) {
        sum += 3;
        __asm__ volatile("" : "+r"(sum));
    }
    return sum;
}

// Loops that measure their own speed.

static long estimate(long (*read)(void), long length) {
    long rounds = 0, goal = 30, start = read();
    for (;;) {
        for (; rounds < goal; rounds++) spin_hint();
        long spent = read() - start;
        if (spent >= length) return rounds;
        goal = rounds * length / (spent + 1) + 1;
    }
}

static long double_until(long (*read)(void), long length) {
    for (long rounds = 1;; rounds *= 2) {
        long start = read();
        for (long round = 0; round < rounds; round++) shared_rounds = shared_rounds * 31 ^ round;
        if (read() - start >= length) return rounds;
    }
}

static long estimate_by_clock(void) { return estimate(now, 1000); }
static long estimate_by_cycles(void) { return estimate(cycles, 10000); }
static long double_by_clock(void) { return double_until(now, 5000000); }
static long double_by_cycles(void) { return double_until(cycles, 5000000); }

// Loops that make progress.

static long scan_by_read(void) {
    long record, count = 0;
    for (int file = records(60000); read(file, &record, 8) == 8;) count++;
    return count;
}

static long scan_by_pread_and_poll(void) {
    long record, count = 0;
    for (int file = records(30000); pread(file, &record, 8, 8 * count) == 8; count++) poll(NULL, 0, 0);
    return count;
}

static long scan_by_block_and_poll(void) {
    long block[200], count = 0;
    for (int file = records(60000); read(file, block, sizeof block) == sizeof block;)
        for (int record = 0; record < 200; record++, count++) poll(NULL, 0, 0);
    return count;
}

static long look_up_records(void) {
    long record, count = 0;
    for (int file = records(100); count < 60000; count++)
        if (pread(file, &record, 8, count * 37 % 100 * 8) != 8) abort();
    return count;
}

static long scan_directory(void) {
    char name[32];
    struct stat status;
    long count = 0;
    if (mkdir("/tmp/many", 0700) || chdir("/tmp/many")) abort();
    for (int index = 0; index < 12000; index++) {
        sprintf(name, "%d", index);
        close(creat(name, 0600));
    }
    DIR *directory = opendir(".");
    for (struct dirent *entry; (entry = readdir(directory));)
        count += !stat(entry->d_name, &status) && !close(open(entry->d_name, O_RDONLY));
    return count;
}

static void *answer(void *unused) {
    for (;;) {
        sem_wait(&ping);
        sem_post(&pong);
    }
    return unused;
}

static long take_turns(void) {
    pthread_t thread;
    long count = 0;
    sem_init(&ping, 0, 0);
    sem_init(&pong, 0, 0);
    for (pthread_create(&thread, NULL, answer, NULL); count < 20000; count++) {
        sem_post(&ping);
        sem_wait(&pong);
    }
    return count;
}

// These return the average time of a sleep in µs.

static long time_of_sleeps(int count, int length) {
    long start = now();
    for (int round = 0; round < count; round++) usleep(length);
    return (now() - start) / count / 1000;
}

static long brief_sleeps(void) { return time_of_sleeps(3000, 10); }

static long longer_sleeps(void) { return time_of_sleeps(300, 200); }

static long idle_sleeps(void) {
    time_of_sleeps(25000, 10);
    return time_of_sleeps(100, 10);
}

static void *write_once(void *unused) {
    if (write(open("/dev/null", O_WRONLY), "x", 1) != 1) abort();
    return unused;
}

static long sleeps_after_work_of_another_thread(void) {
    pthread_t thread;
    idle_sleeps();
    pthread_create(&thread, NULL, write_once, NULL);
    usleep(10000);
    return brief_sleeps();
}

static long check_deadline(void) {
    long count = 0;
    for (long deadline = now() + 4000000000; count < 2000000 && now() < deadline;) count++;
    return count;
}

// Loops that only end when 2 s are over.

static long reread_file(void) {
    char text[8];
    close(records(4));
    for (finish_after(2000); !done;) {
        int file = open("/tmp/records", O_RDONLY);
        while (read(file, text, sizeof text) > 0) {}
        close(file);
    }
    return 1;
}

static long print_errors(void) {
    dup2(creat("/tmp/errors", 0600), 2);
    for (finish_after(2000); !done; poll(NULL, 0, 0)) fprintf(stderr, "error at %ld\n", now());
    return 1;
}

static long repeat_error(void) {
    dup2(creat("/tmp/errors", 0600), 2);
    for (finish_after(2000); !done;) fputs("the index is out of range, as it was before\n", stderr);
    return 1;
}

#ifdef AS_GO
__attribute__((used, section(".go.buildinfo"))) static const char go_version[] = "go";
#endif

// Sleeps briefly a few times after each wait, as the monitor of Go's runtime does.
static long monitor(void) {
    for (finish_after(2000); !done; poll(NULL, 0, 3))
        for (int round = 0; round < 6; round++) syscall(SYS_nanosleep, &(struct timespec){.tv_nsec = 20000}, NULL);
    return 1;
}

static long watch_clock(void) {
    for (long end = now() + 2000000000; now() < end;) {}
    return 1;
}

static long watch_cycles(void) {
    for (long end = cycles() + 4000000000; cycles() < end;) {}
    return 1;
}

// A loop that draws numbers from the CPU, if that says that it has them.

#ifdef __x86_64__
__attribute__((target("rdrnd"))) static long draw_from_cpu(void) {
    unsigned long long number, sum = 0;
    unsigned short small;
    unsigned eax, ebx, ecx, edx;
    __cpuid(1, eax, ebx, ecx, edx);
    if (!(ecx & bit_RDRND)) return *(long *)getauxval(AT_RANDOM);
    for (int round = 0; round < 10; round++) {
        while (!_rdrand64_step(&number) || !_rdrand16_step(&small)) {}
        sum += number + small;
    }
    return sum;
}
#else
// The simulator answers for `rndr` on any CPU.
static long draw_from_cpu(void) {
    long number;
    __asm__ volatile("mrs %0, s3_3_c2_c4_0" : "=r"(number) : : "cc");
    return number;
}
#endif

// A loop that cannot be recognized.

static void *draw_numbers(void *unused) {
    unsigned long state = 1;
    pthread_setname_np(pthread_self(), "shuffler");
    for (finish_after(1); !done;) state = state * 6364136223846793005 + 1;
    shared_rounds = state;
    return unused;
}

static long shuffle(void) {
    pthread_t thread;
    pthread_create(&thread, NULL, draw_numbers, NULL);
    return pthread_join(thread, NULL);
}

#define LOOP(name) if (!strcmp(arguments[1], #name)) return printf("%ld\n", name()) < 0

int main(int count, char **arguments) {
    LOOP(count_in_register);
    LOOP(count_in_32_bits);
    LOOP(count_with_remains);
    LOOP(count_in_memory);
    LOOP(count_down_from_far);
    LOOP(count_around_lock);
    LOOP(count_with_spinlock);
    LOOP(count_with_inner_loop);
    LOOP(count_to_limit);
    LOOP(count_rare_rounds);
    LOOP(delay);
    LOOP(estimate_by_clock);
    LOOP(estimate_by_cycles);
    LOOP(double_by_clock);
    LOOP(double_by_cycles);
    LOOP(scan_by_read);
    LOOP(scan_by_pread_and_poll);
    LOOP(scan_by_block_and_poll);
    LOOP(look_up_records);
    LOOP(scan_directory);
    LOOP(take_turns);
    LOOP(brief_sleeps);
    LOOP(longer_sleeps);
    LOOP(idle_sleeps);
    LOOP(sleeps_after_work_of_another_thread);
    LOOP(check_deadline);
    LOOP(reread_file);
    LOOP(print_errors);
    LOOP(repeat_error);
    LOOP(monitor);
    LOOP(watch_clock);
    LOOP(watch_cycles);
    LOOP(draw_from_cpu);
    LOOP(shuffle);
    return count;
}
