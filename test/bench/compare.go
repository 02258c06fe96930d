package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"time"

	"moniker/test/support/rig"
)

// comparedStats holds the results of one server in one room.
type comparedStats struct {
	trafficStats
	rssMiB float64
	lost   int // number of deliveries that did not arrive
}

// comparedRooms returns the loads of "compare". Each user sends at half of ssh-chat's rate limit at most.
func (b *bench) comparedRooms() (rooms []roomLoad) {
	for _, room := range append(b.roomLoads(), roomLoad{b.users / 20, 25}) {
		users := max(room.users, minUsers)
		rooms = append(rooms, roomLoad{users, min(room.perSecond, users/2)})
	}
	slices.Reverse(rooms)
	return slices.Compact(rooms)
}

// measureComparison measures the same rooms on ssh-chat, one node and three nodes.
func measureComparison(b *bench) error {
	for _, room := range b.comparedRooms() {
		theirs, err := b.measureSSHChatRoom(room)
		if err != nil {
			return fmt.Errorf("%s, ssh-chat: %w", room, err)
		}
		for _, cluster := range []struct {
			name  string
			nodes int
		}{{"one node", 1}, {"three nodes", 3}} {
			name := room.String() + ", " + cluster.name
			ours, err := b.measureMonikerRoom(room, cluster.nodes)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			b.add(name+": CPU of a delivery", "us", ours.cpu).withBaseline("ssh-chat", theirs.cpu)
			b.add(name+": delay, p50", "ms", ours.p50).withBaseline("ssh-chat", theirs.p50)
			b.add(name+": delay, p99", "ms", ours.p99).withBaseline("ssh-chat", theirs.p99)
			b.add(name+": RSS", "MiB", ours.rssMiB).withBaseline("ssh-chat", theirs.rssMiB)
			b.add(name+": deliveries lost", "", float64(ours.lost))
		}
		b.add(room.String()+", ssh-chat: deliveries lost", "", float64(theirs.lost)) // a separate row, because a baseline cannot be zero
	}
	return nil
}

func (b *bench) measureMonikerRoom(room roomLoad, nodes int) (stats comparedStats, err error) {
	err = b.withGroup(func(g *processGroup) error {
		if err := startMoniker(g, nodes, nil); err != nil {
			return err
		}
		var pids []int
		for _, p := range g.nodes {
			pids = append(pids, p.proc.Pid())
		}
		stats, err = b.measureConversation(g, newConversation(), room, g.clientAddrs(), pids)
		return err
	})
	return stats, err
}

func (b *bench) measureSSHChatRoom(room roomLoad) (stats comparedStats, err error) {
	err = b.withGroup(func(g *processGroup) error {
		key, addr := filepath.Join(g.dir, "host_key"), g.clientAddr(0)
		if err := writePrivateKey(key, "host"); err != nil {
			return err
		}
		server, err := rig.Start(exec.Command(b.sshChat, "--bind", addr, "--identity", key))
		if err != nil {
			return err
		}
		defer server.Kill()
		if err := server.AwaitOutput("Listening for connections", defaultTimeout); err != nil {
			return err
		}
		c := newConversation()
		c.pool.prompt = "] "
		c.pool.onLogin = func(_ string, in io.Writer, out io.Reader) error {
			if _, err := io.WriteString(in, "/quiet\r"); err != nil {
				return err
			}
			return readUntil(out, "Quiet mode is toggled ON")
		}
		stats, err = b.measureConversation(g, c, room, []string{addr}, []int{server.Pid()})
		return err
	})
	return stats, err
}

// measureConversation logs in the room's users at addrs, warms up, and measures the server processes with the given IDs.
func (b *bench) measureConversation(g *processGroup, c *conversation, room roomLoad, addrs []string, pids []int) (stats comparedStats, err error) {
	defer c.pool.disconnect()
	if err := c.pool.addListeners(addrs, 0, room.users, loginConcurrency); err != nil {
		return stats, err
	}
	defer pauseGC()()
	c.run(room.perSecond, 3*b.duration) // long enough for the keepalives to begin

	// measureCPU only serves -profile here.
	_, err = g.measureCPU(fmt.Sprint("compare", room.users), func() error {
		before, _, err := readUsage(pids)
		if err != nil {
			return err
		}
		delays, lost := c.run(room.perSecond, 2*b.duration)
		if len(delays) == 0 {
			return errors.New("no message was delivered")
		}
		after, rssMiB, err := readUsage(pids)
		stats = comparedStats{newTrafficStats((after - before).Seconds(), delays), rssMiB, lost}
		return err
	})
	return stats, err
}

// readUsage returns the total CPU time and RSS of the processes. It adds up the nanoseconds of their threads, because
// /proc/PID/stat counts in ticks of 10 ms. The sum omits threads that have exited, but Go retains its threads.
func readUsage(pids []int) (cpu time.Duration, rssMiB float64, err error) {
	for _, pid := range pids {
		rss, rssErr := readResidentMiB(pid)
		threads, err := os.ReadDir(fmt.Sprintf("/proc/%d/task", pid))
		if err := errors.Join(err, rssErr); err != nil {
			return 0, 0, err
		}
		rssMiB += rss
		for _, thread := range threads {
			var used time.Duration
			if err := scanFile(fmt.Sprintf("/proc/%d/task/%s/schedstat", pid, thread.Name()), &used); err != nil {
				return 0, 0, err
			}
			cpu += used
		}
	}
	return cpu, rssMiB, nil
}

// scanFile parses the first fields of a file into values.
func scanFile(file string, values ...any) error {
	text, err := os.ReadFile(file)
	if err == nil {
		_, err = fmt.Sscan(string(text), values...)
	}
	return err
}
