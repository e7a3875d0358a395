// Prints its return addresses and its maps. It is valid as C and as C++.

#include <execinfo.h>
#include <stdio.h>

static volatile int steps;

__attribute__((noinline)) static void print_stack(void) {
    void *addresses[16];
    int count = backtrace(addresses, 16);
    for (int position = 0; position < count; position++) {
        printf("%lx ", (unsigned long)addresses[position]);
    }
    puts("");
    FILE *maps = fopen("/proc/self/maps", "r");
    for (int letter; (letter = getc(maps)) != EOF;) {
        putchar(letter);
    }
}

__attribute__((always_inline)) static inline void save(void) {
    print_stack(); // in save
    steps += 1;
}

__attribute__((noinline)) void checkpoint(void) {
    save(); // in checkpoint
    steps += 2;
}

int main(void) {
    checkpoint(); // in main
    return 0;
}
