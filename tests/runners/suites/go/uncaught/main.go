package main

import (
	"log"
	"net/http"
	"os"
)

func main() {
	_, err := http.Get("http://127.0.0.1:7000")
	switch os.Args[1] {
	case "down-fatal":
		log.Fatal(err)
	case "down-panic":
		panic(err)
	}
	log.Print(err)
	refused()
}

func refused() { panic("got 3, want 4") }
