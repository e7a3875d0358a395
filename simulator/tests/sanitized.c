// A program for the sanitizers. Its argument names the mistake that it makes.

#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

static int ready[2];
static int shared;

// Only the stack of this thread has the pointer, so a leak check has to read the thread's registers.
static void *keep_memory(void *races) {
  char *volatile kept = malloc(100);
  if (races) shared++;
  if (write(ready[1], "", 1) == 1) pause();
  return kept;
}

static void *lose_memory(void *unused) {
  for (int round = 0; round < 10; round++) *(volatile char *)malloc(77) = 1;
  return unused;
}

int main(int count, char **words) {
  pthread_t thread;
  char byte;
  if (count != 2 || pipe(ready) != 0) return 2;
  // A program that hangs ends with a signal.
  alarm(10);
  pthread_create(&thread, NULL, keep_memory, strcmp(words[1], "race") == 0 ? &shared : NULL);
  shared++;
  if (read(ready[0], &byte, 1) != 1) return 2;
  if (strcmp(words[1], "leak") == 0) {
    pthread_create(&thread, NULL, lose_memory, NULL);
    pthread_join(thread, NULL);
  }
  if (strcmp(words[1], "overflow") == 0) ((volatile char *)malloc(1))[count] = 1;
  if (strcmp(words[1], "shift") == 0) shared <<= 20 * count;
  return 0;
}
