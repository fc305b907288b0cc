// Benchmarks rueidislock with a port of ../../support/workload.cpp that uses goroutines instead of threads.
// ../README.md describes the protocol.
package main

import (
	"bufio"
	"context"
	"fmt"
	"log"
	"net"
	"os"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/redis/rueidis"
	"github.com/redis/rueidis/rueidislock"
)

var input = bufio.NewScanner(os.Stdin)

func readLine() string {
	if !input.Scan() {
		os.Exit(0)
	}
	return input.Text()
}

func notify(event string) {
	fmt.Println(event)
	readLine()
}

// trial is a single run of a workload, together with its results.
type trial struct {
	server                              rueidis.ClientOption
	threads, clients, names, operations int
	section, spread, pause, lease       time.Duration
	pattern, prefix                     string

	overlaps, lost atomic.Int64
	latencies      [][]time.Duration // Indexed by thread.
	lockers        []rueidislock.Locker
	dataClients    []rueidis.Client // One per locker, in the pattern "updates" only.
}

func (t *trial) newClient() rueidislock.Locker {
	locker, err := rueidislock.NewLocker(rueidislock.LockerOption{
		ClientOption:   t.server,
		KeyMajority:    1, // Uses one key per lock instead of three.
		NoLoopTracking: true,
		KeyValidity:    t.lease,
		ExtendInterval: t.lease / 3,
		TryNextAfter:   time.Minute, // The timeout of one attempt.
	})
	if err != nil {
		log.Fatal(err)
	}
	t.lockers = append(t.lockers, locker)
	return locker
}

// acquire waits for a lock and returns the function that releases it. The wait is restarted every second, because a
// waiter is sometimes never woken under contention.
func (t *trial) acquire(client rueidislock.Locker, name int) func() {
	for {
		wait, cancel := context.WithCancel(context.Background())
		timer := time.AfterFunc(time.Second, cancel)
		held, release, err := client.WithContext(wait, t.prefix+strconv.Itoa(name))
		if !timer.Stop() {
			if err == nil {
				release()
			}
			continue
		}
		if err != nil {
			log.Fatal(err)
		}
		return func() {
			if held.Err() != nil {
				t.lost.Add(1)
			}
			release()
		}
	}
}

func (t *trial) acquireAll(client rueidislock.Locker) (releases []func()) {
	for name := range t.names {
		releases = append(releases, t.acquire(client, name))
	}
	return releases
}

func (t *trial) increment(client rueidis.Client) {
	ctx, key := context.Background(), t.prefix+"counter"
	value, err := client.Do(ctx, client.B().Get().Key(key).Build()).AsInt64()
	if err == nil {
		err = client.Do(ctx, client.B().Set().Key(key).Value(strconv.FormatInt(value+1, 10)).Build()).Error()
	}
	if err != nil {
		log.Fatal(err)
	}
}

// cycle returns the latency of one operation, which is only its wait in the pattern "turns".
func (t *trial) cycle(client, name int, holders *atomic.Int32, section time.Duration) time.Duration {
	start := time.Now()
	release := t.acquire(t.lockers[client], name)
	wait := time.Since(start)
	if holders.Add(1) > 1 {
		t.overlaps.Add(1)
	}
	if t.pattern == "turns" {
		time.Sleep(section)
	}
	for time.Since(start) < wait+section {
	}
	if t.dataClients != nil {
		t.increment(t.dataClients[client])
	}
	holders.Add(-1)
	release()
	if t.pattern != "turns" {
		return time.Since(start)
	}
	return wait
}

func (t *trial) cycles() {
	for range t.clients {
		t.newClient()
	}
	holders := make([]atomic.Int32, t.names)
	var begun atomic.Int64
	var ready, threads sync.WaitGroup
	started := make(chan bool)
	ready.Add(t.threads)
	for i := range t.threads {
		client, name := i%t.clients, i%t.names
		threads.Go(func() {
			t.cycle(client, name, &holders[name], 0)
			ready.Done()
			<-started
			for turn := begun.Add(1) - 1; int(turn) < t.operations; turn = begun.Add(1) - 1 {
				hold := t.section + t.spread*time.Duration(turn*37%101)/100
				t.latencies[i] = append(t.latencies[i], t.cycle(client, name, &holders[name], hold))
				time.Sleep(t.pause)
			}
		})
	}
	ready.Wait()
	notify("start")
	close(started)
	threads.Wait()
	notify("stop")
}

// updates uses separate clients for the data, because Redis tracks and invalidates every key that a locker reads.
func (t *trial) updates() {
	options := t.server
	options.DisableCache = true
	options.PipelineMultiplex = -1 // Uses one connection, so that none is opened after timing has started.
	for range t.clients {
		client, err := rueidis.NewClient(options)
		if err != nil {
			log.Fatal(err)
		}
		defer client.Close()
		t.dataClients = append(t.dataClients, client)
	}
	t.cycles()
}

func (t *trial) handOverEachLock(holder, waiter rueidislock.Locker) {
	releases := t.acquireAll(holder)
	grants := make([]chan time.Time, t.names)
	for name := range grants {
		grants[name] = make(chan time.Time)
		go func() {
			release := t.acquire(waiter, name)
			granted := time.Now()
			release()
			grants[name] <- granted
		}()
	}
	time.Sleep(5*time.Millisecond + 500*time.Microsecond*time.Duration(t.names))
	for name, release := range releases {
		released := time.Now()
		release()
		latency := (<-grants[name]).Sub(released)
		if latency < 0 {
			t.overlaps.Add(1)
		}
		t.latencies[0] = append(t.latencies[0], latency)
	}
}

func (t *trial) handOvers() {
	holder, waiter := t.newClient(), t.newClient()
	notify("start")
	for len(t.latencies[0]) < t.operations {
		t.handOverEachLock(holder, waiter)
	}
	notify("stop")
}

func (t *trial) printResults() {
	var counts []int
	for _, latencies := range t.latencies {
		counts = append(counts, len(latencies))
	}
	line := fmt.Append(nil, t.overlaps.Load(), t.lost.Load(), slices.Max(counts), slices.Min(counts))
	for _, latency := range slices.Concat(t.latencies...) {
		line = fmt.Appendf(line, " %.1f", latency.Seconds()*1e6)
	}
	fmt.Println(string(line))
}

func main() {
	server := rueidis.ClientOption{ForceSingleClient: true, ConnWriteTimeout: time.Minute}
	server.Dialer.Timeout = time.Minute
	readLine() // Go needs no warm-up, so the host and port are ignored.
	readLine()
	server.SelectDB, _ = strconv.Atoi(readLine())
	server.Username, server.Password = readLine(), readLine()
	readLine() // The warm-up key prefix is ignored too.
	fmt.Println("ready")

	for {
		server.InitAddress = []string{net.JoinHostPort(readLine(), readLine())}
		t := &trial{server: server}
		fmt.Sscan(readLine(), &t.pattern, &t.threads, &t.clients, &t.names, &t.section, &t.spread, &t.pause, &t.lease, &t.operations, &t.prefix)
		t.section *= time.Microsecond
		t.spread *= time.Microsecond
		t.pause *= time.Microsecond
		t.lease *= time.Millisecond
		t.latencies = make([][]time.Duration, t.threads)
		map[string]func(){"cycles": t.cycles, "hand_overs": t.handOvers, "updates": t.updates, "turns": t.cycles}[t.pattern]()
		for _, locker := range t.lockers {
			locker.Close()
		}
		t.printResults()
	}
}
