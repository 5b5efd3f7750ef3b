/*
 * Skews the clocks of one process. skewed-clock.ts loads this with LD_PRELOAD and sets these variables:
 *
 *   SKEWED_CLOCK_RATE       rate of all clocks, relative to real time
 *   SKEWED_CLOCK_OFFSET_S   seconds by which the wall clock is wrong when the process begins
 */
#define _GNU_SOURCE
#include <dlfcn.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define CLOCKS 16
#define SECOND 1000000000LL

static double rate = 1;
static long long offset;
static long long began[CLOCKS];

static int right(clockid_t clock, struct timespec *time) { return (int)syscall(SYS_clock_gettime, clock, time); }

static long long nanoseconds(struct timespec time) { return time.tv_sec * SECOND + time.tv_nsec; }

[[gnu::constructor]] static void begin(void) {
  const char *text = getenv("SKEWED_CLOCK_RATE");
  if (text != NULL) rate = atof(text);
  text = getenv("SKEWED_CLOCK_OFFSET_S");
  if (text != NULL) offset = (long long)(atof(text) * SECOND);
  for (clockid_t clock = 0; clock < CLOCKS; clock++) {
    struct timespec time;
    if (right(clock, &time) == 0) began[clock] = nanoseconds(time);
  }
}

static bool is_wall(clockid_t clock) { return clock == CLOCK_REALTIME || clock == CLOCK_REALTIME_COARSE; }

static bool passes(clockid_t clock) {
  return is_wall(clock) || clock == CLOCK_MONOTONIC || clock == CLOCK_MONOTONIC_COARSE || clock == CLOCK_BOOTTIME;
}

int clock_gettime(clockid_t clock, struct timespec *time) {
  int result = right(clock, time);
  if (result != 0 || !passes(clock)) return result;
  long long now = began[clock] + (long long)((nanoseconds(*time) - began[clock]) * rate);
  if (is_wall(clock)) now += offset;
  time->tv_sec = now / SECOND;
  time->tv_nsec = now % SECOND;
  return 0;
}

int gettimeofday(struct timeval *time, void *) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  time->tv_sec = now.tv_sec;
  time->tv_usec = now.tv_nsec / 1000;
  return 0;
}

time_t time(time_t *where) {
  struct timespec now;
  clock_gettime(CLOCK_REALTIME, &now);
  if (where != NULL) *where = now.tv_sec;
  return now.tv_sec;
}

/* Converts a timeout from skewed time to real time. */
static int scaled(int timeout) { return timeout <= 0 ? timeout : (int)(timeout / rate) + 1; }

int epoll_pwait(int file, struct epoll_event *events, int count, int timeout, const sigset_t *signals) {
  static int (*original)(int, struct epoll_event *, int, int, const sigset_t *);
  if (original == NULL) original = (typeof(original))dlsym(RTLD_NEXT, "epoll_pwait");
  return original(file, events, count, scaled(timeout), signals);
}

int epoll_wait(int file, struct epoll_event *events, int count, int timeout) {
  return epoll_pwait(file, events, count, timeout, NULL);
}
