// Three goroutines add to one balance, and release the mutex between the read and the write.
package main

import (
	"fmt"
	"os"
	"sync"
	"time"
)

func main() {
	var mutex sync.Mutex
	var workers sync.WaitGroup
	balance := 0
	for worker := 0; worker < 3; worker++ {
		workers.Add(1)
		go func() {
			defer workers.Done()
			for count := 0; count < 60; count++ {
				time.Sleep(500 * time.Microsecond)
				mutex.Lock()
				seen := balance
				mutex.Unlock()
				mutex.Lock()
				balance = seen + 1
				mutex.Unlock()
			}
		}()
	}
	workers.Wait()
	if balance != 180 {
		fmt.Println("a deposit is lost")
		os.Exit(1)
	}
}
