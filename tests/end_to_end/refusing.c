// Runs a program under a seccomp filter that refuses the system call REFUSED, as the profile of a container does.

#include <errno.h>
#include <linux/filter.h>
#include <linux/seccomp.h>
#include <stddef.h>
#include <stdio.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <unistd.h>

static struct sock_filter rules[] = {
    {.code = BPF_LD | BPF_W | BPF_ABS, .k = offsetof(struct seccomp_data, nr)},
    {.code = BPF_JMP | BPF_JEQ, .k = REFUSED, .jt = 1},
    {.code = BPF_RET, .k = SECCOMP_RET_ALLOW},
    {.code = BPF_RET, .k = SECCOMP_RET_ERRNO | EPERM},
};

int main(int argc, char **argv) {
    struct sock_fprog filter = {.len = sizeof rules / sizeof *rules, .filter = rules};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    if (argc > 1 && syscall(SYS_seccomp, SECCOMP_SET_MODE_FILTER, 0, &filter) == 0) {
        execv(argv[1], &argv[1]);
    }
    perror("refusing");
    return 1;
}
