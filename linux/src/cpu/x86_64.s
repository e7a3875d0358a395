# Functions that return the time of a node's clock, for a copy in the vDSO of its processes. `clock_code.rs` describes the
# parameters. The code works at any address, and changes no register that belongs to the caller.

    .pushsection .rodata.whitewater_clock, "a", @progbits
    .balign 8
    .globl WHITEWATER_CLOCK
    .hidden WHITEWATER_CLOCK
    .globl WHITEWATER_CLOCK_END
    .hidden WHITEWATER_CLOCK_END

WHITEWATER_CLOCK:
.Lclock_start:
    .quad .Lclock_gettime - .Lclock_start
    .quad .Lclock_gettimeofday - .Lclock_start
    .quad .Lclock_time - .Lclock_start

.Lclock_counter:
    .quad 0
    # Two relations, and the offsets of twelve clocks.
    .zero 2 * 40 + 12 * 8

.Lclock_wait:
    mov eax, 24                         # the system call sched_yield
    syscall
# clock_gettime(edi: the clock, rsi: the address for its time)
.Lclock_gettime:
    lea r8, [rip + .Lclock_counter]
    mov r9, qword ptr [r8]
    test r9b, 1
    jnz .Lclock_wait
    mov eax, 228                        # the system call clock_gettime
    cmp edi, 11
    ja .Lclock_true
    lea r10, [r8 + 8]                   # the relation
    xor edx, edx                        # the clock to which it applies
    mov ecx, 0x921                      # the wall clocks, as in `times.rs`
    bt ecx, edi
    jc .Lclock_found
    add r10, 40
    inc edx
    mov ecx, 0x2d2                      # the monotonic clocks
    bt ecx, edi
    jnc .Lclock_true
.Lclock_found:
    cmp qword ptr [r10], 0              # `since_ns` is 0 only if the clock is right
    jne .Lclock_wrong
.Lclock_true:
    syscall
    cmp r9, qword ptr [r8]
    jne .Lclock_gettime
    ret
.Lclock_wrong:
    xchg edx, edi
    syscall
    mov edi, edx
    test eax, eax
    jnz .Lclock_return
    imul rax, qword ptr [rsi], 1000000000
    add rax, qword ptr [rsi + 8]
    sub rax, qword ptr [r10]
    mov rcx, rax                        # the time since `since_ns`
    cqo
    idiv qword ptr [r10 + 32]
    mov r11, rax                        # the number of periods since then
    mov rax, rcx
    imul qword ptr [r10 + 16]
    shrd rax, rdx, 32
    add rax, qword ptr [r10 + 8]
    test r11b, 1
    jnz .Lclock_steady
    add rax, qword ptr [r10 + 24]
.Lclock_steady:
    add rax, qword ptr [r8 + 8 * rdi + 88]
    cmp r9, qword ptr [r8]
    jne .Lclock_gettime
    cqo
    mov ecx, 1000000000
    idiv rcx
    mov qword ptr [rsi], rax
    mov qword ptr [rsi + 8], rdx
    xor eax, eax
.Lclock_return:
    ret

# gettimeofday(rdi: the address for the time, rsi: that for the time zone, which Linux does not use)
.Lclock_gettimeofday:
    test rsi, rsi
    jz .Lclock_no_zone
    mov qword ptr [rsi], 0
.Lclock_no_zone:
    xor eax, eax
    test rdi, rdi
    jz .Lclock_return
    mov rsi, rdi
    xor edi, edi
    call .Lclock_gettime
    mov rax, qword ptr [rsi + 8]
    cqo
    mov ecx, 1000
    idiv rcx
    mov qword ptr [rsi + 8], rax
    xor eax, eax
    ret

# time(rdi: the address for the time, or 0)
.Lclock_time:
    push rdi
    sub rsp, 16
    mov rsi, rsp
    xor edi, edi
    call .Lclock_gettime
    mov rax, qword ptr [rsp]
    add rsp, 16
    pop rdi
    test rdi, rdi
    jz .Lclock_return
    mov qword ptr [rdi], rax
    ret

WHITEWATER_CLOCK_END:
    .popsection
