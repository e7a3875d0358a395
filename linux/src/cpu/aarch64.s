// Functions that return the time of a node's clock, for a copy in the vDSO of its processes. `clock_code.rs` describes the
// parameters. The code works at any address, and changes no register that belongs to the caller.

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
    .quad 0                             // this vDSO has no function `time`

.Lclock_counter:
    .quad 0
    // Two relations, and the offsets of twelve clocks.
    .zero 2 * 40 + 12 * 8

// gettimeofday(x0: the address for the time, x1: that for the time zone, which Linux does not use)
.Lclock_gettimeofday:
    cbz x1, .Lclock_no_zone
    str xzr, [x1]
.Lclock_no_zone:
    cbz x0, .Lclock_return
    mov x1, x0
    mov w2, #0                          // the clock
    mov x3, #1000                       // the unit of the fraction, in ns
    b .Lclock_read

// clock_gettime(w0: the clock, x1: the address for its time)
.Lclock_gettime:
    mov w2, w0
    mov x3, #1
    b .Lclock_read

.Lclock_wait:
    mov x8, #124                        // the system call sched_yield
    svc #0
.Lclock_read:
    adr x4, .Lclock_counter
    ldar x5, [x4]
    tbnz x5, #0, .Lclock_wait
    mov x8, #113                        // the system call clock_gettime
    cmp w2, #11
    b.hi .Lclock_true
    add x6, x4, #8                      // the relation
    mov w0, #0                          // the clock to which it applies
    mov w9, #0x921                      // the wall clocks, as in `times.rs`
    lsr w9, w9, w2
    tbnz w9, #0, .Lclock_found
    add x6, x6, #40
    mov w0, #1
    mov w9, #0x2d2                      // the monotonic clocks
    lsr w9, w9, w2
    tbz w9, #0, .Lclock_true
.Lclock_found:
    ldp x11, x12, [x6]                  // `since_ns` is 0 only if the clock is right
    cbnz x11, .Lclock_wrong
.Lclock_true:
    mov w0, w2
    svc #0
    cbnz x0, .Lclock_return
    ldp x9, x10, [x1]
    b .Lclock_store
.Lclock_wrong:
    svc #0
    cbnz x0, .Lclock_return
    ldp x9, x10, [x1]
    ldr w7, .Lclock_second
    madd x9, x9, x7, x10
    sub x9, x9, x11                     // the time since `since_ns`
    ldp x13, x14, [x6, #16]
    mul x10, x9, x13
    smulh x11, x9, x13
    extr x10, x11, x10, #32
    add x10, x10, x12
    ldr x11, [x6, #32]
    sdiv x11, x9, x11                   // the number of periods since then
    tbnz x11, #0, .Lclock_steady
    add x10, x10, x14
.Lclock_steady:
    add x11, x4, #88
    ldr x11, [x11, x2, lsl #3]
    add x10, x10, x11
    sdiv x9, x10, x7
    msub x10, x9, x7, x10
.Lclock_store:
    dmb ishld                           // the parameters are read before the counter
    ldr x11, [x4]
    cmp x11, x5
    b.ne .Lclock_read
    sdiv x10, x10, x3
    stp x9, x10, [x1]
.Lclock_return:
    ret

.Lclock_second:
    .word 1000000000

WHITEWATER_CLOCK_END:
    .popsection
