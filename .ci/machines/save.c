// Overwrites a file in place, so that a kill between two calls leaves it empty.
#include <fcntl.h>
#include <unistd.h>

int main(void) {
    int file = open("value", O_WRONLY | O_CREAT | O_TRUNC, 0600);
    return write(file, "1", 1) != 1;
}
