// The part that the programs for Sarama, franz-go and kafka-go share; __init__.py describes the arguments.
// running.py builds it together with one other file, in which it has replaced the line "// SETTINGS".
package main

import (
	"context"
	"fmt"
	"io"
	"os"
	"strconv"
	"strings"
	"time"
)

var (
	job           = map[string]string{}
	running, stop = context.WithCancel(context.Background())
)

func main() {
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		job[name] = value
	}
	go func() {
		io.Copy(io.Discard, os.Stdin)
		stop()
	}()
	run()
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

// check ends the program if a write has failed, unless it ignores errors.
func check(err error) {
	if err != nil && job["checks"] == "1" {
		panic(err)
	}
}

func servers() []string { return strings.Split(job["servers"], ",") }

// records yields the key and the value of each record to write.
func records(yield func(key, value []byte) bool) {
	for each := range strings.SplitSeq(job["records"], ",") {
		var key []byte
		text, value, _ := strings.Cut(each, ":")
		if text != "" {
			key = []byte(text)
		}
		if !yield(key, []byte(value)) {
			return
		}
	}
}

// handle processes a record, and returns the offset to commit, if any.
func handle(value []byte, offset int64) (int64, bool) {
	if running.Err() != nil {
		return 0, false
	}
	fmt.Println("got", string(value))
	if string(value) == job["fails_on"] {
		stop()
		return 0, false
	}
	if string(value) == "slow" {
		time.Sleep(time.Duration(must(strconv.Atoi(job["slow_ms"]))) * time.Millisecond)
	}
	fmt.Println("done", string(value))
	if job["commit"] == "stale" && string(value) == "last" {
		offset--
	} else if job["commit"] != "own" {
		offset++
	}
	return offset, job["commit"] != "none"
}
