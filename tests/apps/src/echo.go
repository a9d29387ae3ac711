// SPDX-License-Identifier: GPL-2.0-or-later

// An echo server, and a client in a child process that compares what comes back, until the file `stop` exists.
package main

import (
	"bytes"
	"fmt"
	"io"
	"math/rand"
	"net"
	"os"
	"os/exec"
)

const connections = 4

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func serve(listener net.Listener) {
	for {
		go func(c net.Conn) {
			defer c.Close()
			must(io.Copy(struct{ io.Writer }{c}, struct{ io.Reader }{c})) // by read and write, not by splice
		}(must(listener.Accept()))
	}
}

func talk(address string, luck *rand.Rand) (wrong int) {
	c := must(net.Dial("tcp", address))
	defer c.Close()
	for i := 0; i < 500; i++ {
		out := make([]byte, 1+luck.Intn(1<<(2*luck.Intn(10))))
		in := make([]byte, len(out))
		luck.Read(out)
		go c.Write(out)
		must(io.ReadFull(c, in))
		if !bytes.Equal(in, out) {
			wrong++
		}
	}
	return wrong
}

func main() {
	if len(os.Args) == 1 {
		listener := must(net.Listen("tcp", "127.0.0.1:0"))
		go serve(listener)
		fmt.Printf("%s", must(exec.Command(os.Args[0], listener.Addr().String()).CombinedOutput()))
		return
	}
	results, wrong := make(chan int), 0
	must(os.Create("begun"))
	for more := true; more; {
		for i := 0; i < connections; i++ {
			go func(seed int64) { results <- talk(os.Args[1], rand.New(rand.NewSource(seed))) }(rand.Int63())
		}
		for i := 0; i < connections; i++ {
			wrong += <-results
		}
		_, err := os.Stat("stop")
		more = err != nil
	}
	fmt.Println(wrong, "wrong answers")
}
