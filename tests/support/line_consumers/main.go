// A consumer with Sarama, franz-go or kafka-go. __init__.py describes its arguments and lines.
package main

import (
	"bufio"
	"fmt"
	"os"
	"strconv"
	"strings"
	"time"
)

const (
	pollTime       = 100 * time.Millisecond
	heartbeatTime  = 400 * time.Millisecond
	autoCommitTime = 300 * time.Millisecond
	metadataAge    = time.Second
	fetchWait      = 200 * time.Millisecond
	backoff        = 200 * time.Millisecond
)

type record struct {
	topic     string
	partition int32
	offset    int64
	value     []byte
	// finish does what the setting `commit` asks for after a record.
	finish func()
}

type client interface {
	// poll returns nil if no record arrives within pollTime.
	poll() *record
	close()
}

type seeker interface {
	seek(partition int32, offset int64)
}

type committer interface {
	commit(partition int32, offset int64)
}

type pauser interface {
	PauseAll()
	ResumeAll()
}

var settings = map[string]string{}

func number(word string) int {
	return must(strconv.Atoi(word))
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func servers() []string { return strings.Split(settings["servers"], ",") }

func topics() []string { return strings.Split(settings["topic"], ",") }

func sessionTime() time.Duration {
	return time.Duration(number(settings["session_ms"])) * time.Millisecond
}

// takeSkip returns the first offset in partition 0 once, and -1 from then on.
func takeSkip() int64 {
	offset := skipTo
	skipTo = -1
	return offset
}

var skipTo int64

// inbox serves the libraries that deliver each partition in a goroutine of its own.
type inbox chan *record

func (records inbox) poll() *record {
	select {
	case next := <-records:
		return next
	case <-time.After(pollTime):
		return nil
	}
}

func main() {
	for _, word := range os.Args[1:] {
		name, value, _ := strings.Cut(word, "=")
		settings[name] = value
	}
	skipTo = int64(number(settings["skip_to"]))
	orders := make(chan []string, 100)
	go func() {
		for lines := bufio.NewScanner(os.Stdin); lines.Scan(); {
			orders <- strings.Fields(lines.Text())
		}
		os.Exit(0)
	}()
	fmt.Println("ready")
	<-orders
	open := map[string]func() client{"sarama": openSarama, "franz-go": openFranz, "kafka-go": openKafkaGo}
	consumer := open[settings["library"]]()
	defer consumer.close()
	obey(consumer, orders)
}

func obey(consumer client, orders chan []string) {
	count, obeyed, lastStatus := number(settings["count"]), 0, ""
	for {
		for ; len(orders) > 0; obeyed++ {
			switch words := <-orders; words[0] {
			case "take":
				count = number(words[1])
			case "seek":
				partition, offset := int32(number(words[1])), int64(number(words[2]))
				consumer.(seeker).seek(partition, offset)
				place.move(partition, offset)
			case "commit":
				consumer.(committer).commit(int32(number(words[1])), int64(number(words[2])))
			case "pause":
				consumer.(pauser).PauseAll()
			case "resume":
				consumer.(pauser).ResumeAll()
			case "close":
				return
			}
		}
		if count == 0 {
			time.Sleep(pollTime / 10)
		} else if takeOne(consumer, orders) && count > 0 {
			count--
		}
		if status := fmt.Sprintf("at %d %d%s", obeyed, count, place.describe()); status != lastStatus {
			lastStatus = status
			fmt.Println(status)
		}
	}
}

func takeOne(consumer client, orders chan []string) bool {
	fetched := place.fetchOffsets()
	next := consumer.poll()
	if next == nil {
		place.catchUp(fetched)
		return false
	}
	fmt.Printf("from %s %d %d\ngot %s\n", next.topic, next.partition, next.offset, next.value)
	for settings["handles"] == "order" && len(orders) == 0 {
		time.Sleep(pollTime / 20)
	}
	next.finish()
	place.move(next.partition, next.offset+1)
	return true
}
