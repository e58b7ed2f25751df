// Lets several Node processes skip the time in which all their event loops are idle. It is loaded with LD_PRELOAD.
//
// They share an offset that is added to the monotonic clock. While it is below a target, it takes a step whenever every
// loop has found nothing to do since the last step. So no timer, report or heartbeat is left out, however busy the machine
// is. At the target, time passes as usual. faketime cannot do this: it has one speed, and makes short timers spin.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/futex.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

// A timer fires up to one step late. Near 100 ms, the agents would take themselves to be short of CPU.
#define STEP_MS 50
#define MAX_LOOPS 256
#define BUSY INT_MIN

// This is the content of the file in SKIP_IDLE_FILE. following.ts writes `target_ms` and `round`.
static struct {
  atomic_int offset_ms, target_ms;
  // Loops enrol anew in each round, so that none that has ended is awaited.
  atomic_int round, loops;
  atomic_int idle_at_ms[MAX_LOOPS];
} *shared;

static int (*real_clock_gettime)(clockid_t, struct timespec *);
static int (*real_epoll_pwait)(int, struct epoll_event *, int, int, const sigset_t *);
static __thread int own_round, own_loop;

__attribute__((constructor)) static void start(void) {
  real_clock_gettime = dlsym(RTLD_NEXT, "clock_gettime");
  real_epoll_pwait = dlsym(RTLD_NEXT, "epoll_pwait");
  int file = open(getenv("SKIP_IDLE_FILE"), O_RDWR);
  shared = mmap(NULL, sizeof *shared, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
  if (shared == MAP_FAILED) abort();
  close(file);
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  if (shared == NULL) return syscall(SYS_clock_gettime, clock, time);
  int result = real_clock_gettime(clock, time);
  if (clock != CLOCK_MONOTONIC && clock != CLOCK_MONOTONIC_COARSE) return result;
  long long ns = 1000000000LL * time->tv_sec + time->tv_nsec + 1000000LL * shared->offset_ms;
  time->tv_sec = ns / 1000000000;
  time->tv_nsec = ns % 1000000000;
  return result;
}

static void step_or_wait(int offset_ms) {
  shared->idle_at_ms[own_loop] = offset_ms;
  int idle = 0;
  while (idle < shared->loops && shared->idle_at_ms[idle] == offset_ms) idle++;
  if (idle < shared->loops)
    syscall(SYS_futex, &shared->offset_ms, FUTEX_WAIT, offset_ms, &(struct timespec){0, 2000000});
  else if (atomic_compare_exchange_strong(&shared->offset_ms, &offset_ms, offset_ms + STEP_MS))
    syscall(SYS_futex, &shared->offset_ms, FUTEX_WAKE, MAX_LOOPS);
  shared->idle_at_ms[own_loop] = BUSY;
}

static long long now_ms(void) {
  struct timespec time;
  clock_gettime(CLOCK_MONOTONIC, &time);
  return 1000LL * time.tv_sec + time.tv_nsec / 1000000;
}

int epoll_pwait(int epoll, struct epoll_event *events, int max_events, int timeout_ms, const sigset_t *signals) {
  // A loop without a timer in the next second might not wake in time to take part.
  if (timeout_ms > 0 && timeout_ms <= 1000 && own_round != shared->round) {
    own_round = shared->round;
    own_loop = shared->loops++ % MAX_LOOPS;
  }
  if (timeout_ms == 0 || own_round != shared->round || shared->offset_ms >= shared->target_ms)
    return real_epoll_pwait(epoll, events, max_events, timeout_ms, signals);
  for (long long until_ms = now_ms() + timeout_ms;;) {
    int offset_ms = shared->offset_ms;
    int ready = real_epoll_pwait(epoll, events, max_events, 0, signals);
    int left_ms = timeout_ms < 0 ? -1 : until_ms - now_ms();
    if (ready != 0 || (timeout_ms > 0 && left_ms <= 0)) return ready;
    if (offset_ms >= shared->target_ms) return real_epoll_pwait(epoll, events, max_events, left_ms, signals);
    step_or_wait(offset_ms);
  }
}
