package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"maps"
	"net"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// positions follows the next offset that the application will get in each of its partitions.
type positions struct {
	sync.Mutex
	next    map[int32]int64
	fetched map[int32]int64
}

var place = positions{next: map[int32]int64{}, fetched: map[int32]int64{}}

func (p *positions) assign(partitions []int32) {
	p.Lock()
	defer p.Unlock()
	for _, partition := range partitions {
		p.next[partition] = -1
		delete(p.fetched, partition)
	}
	fmt.Println("assigned")
}

func (p *positions) assignChosen() []int32 {
	var partitions []int32
	for partition := range number(settings["partitions"]) {
		partitions = append(partitions, int32(partition))
	}
	p.assign(partitions)
	return partitions
}

func (p *positions) revoke(isRevoked func(partition int32) bool) {
	p.Lock()
	defer p.Unlock()
	maps.DeleteFunc(p.next, func(partition int32, _ int64) bool { return isRevoked(partition) })
	fmt.Println("revoked")
}

func (p *positions) revokeAll() { p.revoke(func(int32) bool { return true }) }

func (p *positions) move(partition int32, offset int64) {
	p.Lock()
	defer p.Unlock()
	if _, isOwned := p.next[partition]; isOwned {
		p.next[partition] = offset
	}
}

func (p *positions) fetchOffsets() map[int32]int64 {
	p.Lock()
	defer p.Unlock()
	return maps.Clone(p.fetched)
}

// catchUp takes the fetch offsets from before an empty poll, because the library holds no records below them.
func (p *positions) catchUp(fetched map[int32]int64) {
	current := p.fetchOffsets()
	for partition, offset := range fetched {
		if now, isKnown := current[partition]; isKnown && now == offset {
			p.move(partition, offset)
		}
	}
}

func (p *positions) describe() (text string) {
	p.Lock()
	defer p.Unlock()
	for _, partition := range slices.Sorted(maps.Keys(p.next)) {
		text += fmt.Sprintf(" %d:%d", partition, p.next[partition])
	}
	return text
}

func (p *positions) noteRequest(frame []byte) {
	if kmsg.Key(binary.BigEndian.Uint16(frame)) != kmsg.Fetch {
		return
	}
	request := kmsg.FetchRequest{Version: int16(binary.BigEndian.Uint16(frame[2:]))}
	body := frame[10+max(0, int16(binary.BigEndian.Uint16(frame[8:]))):] // after the client id
	if request.IsFlexible() {
		body = body[1:] // the header has no tagged fields
	}
	if err := request.ReadFrom(body); err != nil {
		panic(err)
	}
	p.Lock()
	defer p.Unlock()
	for _, topic := range request.Topics {
		for _, partition := range topic.Partitions {
			p.fetched[partition.Partition] = partition.FetchOffset
		}
	}
}

// watchedConn passes on all bytes unchanged, and notes the requests among them.
type watchedConn struct {
	net.Conn
	unread []byte
}

func (c *watchedConn) Write(data []byte) (int, error) {
	c.unread = append(c.unread, data...)
	for len(c.unread) >= 4 {
		end := 4 + int(binary.BigEndian.Uint32(c.unread))
		if len(c.unread) < end {
			break
		}
		place.noteRequest(c.unread[4:end])
		c.unread = c.unread[end:]
	}
	return c.Conn.Write(data)
}

func dialWatched(ctx context.Context, network, address string) (net.Conn, error) {
	conn, err := new(net.Dialer).DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	return &watchedConn{Conn: conn}, nil
}
