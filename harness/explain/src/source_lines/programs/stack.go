// Prints its return addresses and its maps.
package main

import (
	"fmt"
	"os"
	"runtime"
)

//go:noinline
func printStack() {
	addresses := make([]uintptr, 16)
	count := runtime.Callers(1, addresses)
	for position, address := range addresses[:count] {
		// The runtime makes up this address for the function into which save is inlined.
		if position != 2 {
			fmt.Printf("%x ", address)
		}
	}
	maps, _ := os.ReadFile("/proc/self/maps")
	fmt.Printf("\n%s", maps)
}

func save() {
	printStack() // in save
}

//go:noinline
func checkpoint() {
	save() // in checkpoint
}

func main() {
	checkpoint() // in main
}
