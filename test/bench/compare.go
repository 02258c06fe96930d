package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/crypto/ssh"
)

// comparedRoom is a group of users who log in once, and the loads that they then generate.
type comparedRoom struct {
	users    int
	rates    []int // messages a second
	capacity bool  // a search for the capacity follows the rates
}

func (r comparedRoom) capacityName() string { return fmt.Sprintf("%d users, capacity", r.users) }

// maxSSHChatRate returns the messages a second at which each user sends at half of ssh-chat's rate limit.
func maxSSHChatRate(users int) int { return users / 2 }

// comparedRooms returns the rooms of "compare", with the loads that -rows selects.
func (b *bench) comparedRooms() (rooms []comparedRoom) {
	for _, all := range []comparedRoom{{b.users / 20, []int{25}, false}, {b.users / 5, []int{100}, false}, {b.users, []int{25, 5}, true}} {
		room := comparedRoom{users: max(all.users, minUsers)}
		room.capacity = all.capacity && b.rows.MatchString(room.capacityName())
		for _, rate := range all.rates {
			rate = min(rate, maxSSHChatRate(room.users))
			if b.rows.MatchString(roomLoad{room.users, rate}.String()) && !slices.Contains(room.rates, rate) {
				room.rates = append(room.rates, rate)
			}
		}
		rooms = slices.DeleteFunc(rooms, func(smaller comparedRoom) bool { return smaller.users == room.users })
		if len(room.rates) > 0 || room.capacity {
			rooms = append(rooms, room)
		}
	}
	return rooms
}

// comparedServer is a program that serves a room.
type comparedServer struct {
	program
	nodes         int // zero for ssh-chat
	start         func(*processGroup) error
	startTerminal terminalStarter
	maxRate       int // messages a second that the server's rate limit allows in the room
}

func (s comparedServer) String() string { return s.name + ", " + clusterName(max(s.nodes, 1)) }

func (b *bench) comparedServers(users int) (servers []comparedServer) {
	startTerminal := func(client *ssh.Client) (io.Writer, io.Reader, error) { return startShell(client, true, monikerPrompt) }
	for _, nodes := range b.nodeCounts {
		start := func(g *processGroup) error { return startMoniker(g, nodes, nil) }
		for _, p := range b.programs {
			servers = append(servers, comparedServer{p, nodes, start, startTerminal, users * raisedLinesPerMinute / 60})
		}
	}
	if b.sshChat != "" {
		servers = append(servers, comparedServer{program{"ssh-chat", b.sshChat}, 0, startSSHChat, startSSHChatTerminal, maxSSHChatRate(users)})
	}
	return servers
}

func startSSHChat(g *processGroup) error {
	key := filepath.Join(g.dir, "host_key")
	if err := writePrivateKey(key, "host"); err != nil {
		return err
	}
	return g.startProgram("Listening for connections", "--bind", g.clientAddr(0), "--identity", key)
}

func startSSHChatTerminal(client *ssh.Client) (io.Writer, io.Reader, error) {
	in, out, err := startShell(client, true, "] ")
	if err != nil {
		return nil, nil, err
	}
	if _, err := io.WriteString(in, "/quiet\r"); err != nil {
		return nil, nil, err
	}
	return in, out, readUntil(out, "Quiet mode is toggled ON")
}

// earlierRuns holds what one server has reached with one load in the runs so far.
type earlierRuns struct {
	delays   []time.Duration
	capacity int     // of the last run
	emptyMiB float64 // own memory of all nodes without users
}

func (b *bench) earlierRuns(s comparedServer, load string) *earlierRuns {
	key := s.String() + ", " + load
	if b.earlier[key] == nil {
		b.earlier[key] = &earlierRuns{}
	}
	return b.earlier[key]
}

// measureComparison measures the same rooms on each server in turn.
func measureComparison(b *bench) (failed error) {
	for _, room := range b.comparedRooms() {
		servers := b.comparedServers(room.users)
		results, err := inTurn(b.run, servers, func(s comparedServer) (result, error) { return b.measureRoomOn(s, room) })
		if err != nil {
			failed = errors.Join(failed, fmt.Errorf("%d users: %w", room.users, err))
			continue
		}
		for _, nodes := range b.nodeCounts {
			var beside []result
			for i, s := range servers {
				if s.nodes == nodes || s.nodes == 0 {
					beside = append(beside, results[i])
				}
			}
			b.addResults(clusterName(nodes)+", ", beside)
		}
	}
	return failed
}

// measureRoomOn starts a server, logs in the room's users, and measures each load.
func (b *bench) measureRoomOn(s comparedServer, room comparedRoom) (result, error) {
	fmt.Fprintf(os.Stderr, "\t%d users: %s\n", room.users, s)
	r := result{program: s.name}
	err := b.withProgram(s.program, func(g *processGroup) error {
		if err := s.start(g); err != nil {
			return err
		}
		emptyMiB, err := b.measureEmpty(g, s)
		if err != nil {
			return err
		}
		c := newConversation()
		defer c.pool.disconnect()
		if err := c.login(g.clientAddrs(), room.users, s.startTerminal); err != nil {
			return err
		}
		// The warm-up lets the work of the logins end, and the keepalives begin.
		c.talk(append(room.rates, min(firstRate, s.maxRate))[0], 3*b.duration/2, nil)
		c.endRound()

		for i, rate := range room.rates {
			load := roomLoad{room.users, rate}
			cost, err := g.measureRound(c, rate, 5*b.duration)
			if err != nil {
				return err
			}
			figures := cost.figures(len(g.nodes))
			if i == 0 { // a later load inherits the garbage of the first
				figures = append(figures,
					figure{"own memory of a node", "MiB", cost.ownMiB / float64(len(g.nodes))},
					figure{"memory of a connection", "KiB", 1024 * (cost.ownMiB - emptyMiB) / float64(room.users)})
			}
			earlier := b.earlierRuns(s, load.String())
			earlier.delays = append(earlier.delays, cost.delays...)
			if b.runs > 1 && b.run == b.runs-1 {
				figures = append(figures, figure{"delay, p99 of all runs together", "ms", millis(percentile(earlier.delays, 99))})
			}
			for _, f := range figures {
				r.figures = append(r.figures, figure{load.String() + ": " + f.name, f.unit, f.value})
			}
		}
		if room.capacity {
			earlier := b.earlierRuns(s, room.capacityName())
			earlier.capacity = searchCapacity(earlier.capacity, s.maxRate, func(perSecond int) bool {
				defer pauseGC()()
				return c.sustains(perSecond, 2*b.duration)
			})
			name := fmt.Sprintf("%s: lines with a p99 under %s", room.capacityName(), maxDelay)
			r.figures = append(r.figures, figure{name, "/s", float64(earlier.capacity)})
		}
		return nil
	})
	return r, err
}

// measureEmpty returns the own memory of a server without users, after a pause in which it can return the garbage of
// its start. That is slow, so each server is measured once.
func (b *bench) measureEmpty(g *processGroup, s comparedServer) (mib float64, err error) {
	earlier := b.earlierRuns(s, "empty")
	if earlier.emptyMiB == 0 {
		<-time.After(4 * b.duration)
		earlier.emptyMiB, err = readOwnMiB(g.pids())
	}
	return earlier.emptyMiB, err
}

// roundCost holds the deliveries of a round, and what the servers together have used for them.
type roundCost struct {
	round
	usage
	collections int
	busyPercent float64 // of the machine's cores, including the clients' share
}

// measureRound posts at a rate for the given duration.
func (g *processGroup) measureRound(c *conversation, perSecond int, duration time.Duration) (cost roundCost, err error) {
	defer pauseGC()()
	collections := g.countCollections()
	before, beforeErr := readUsage(g.pids())
	ticksBefore, ticksBeforeErr := readMachineTicks()
	cost.ownMiB, err = meanOwnMiB(g.pids(), func() { c.talk(perSecond, duration, nil) })
	ticks, ticksErr := readMachineTicks()
	cost.round = c.endRound()
	after, afterErr := readUsage(g.pids())
	if len(cost.delays) == 0 {
		return cost, errors.New("no message was delivered")
	}
	cost.cpu = after.cpu - before.cpu
	cost.collections = g.countCollections() - collections
	cost.busyPercent = ticks.busyPercentSince(ticksBefore)
	return cost, errors.Join(err, beforeErr, ticksBeforeErr, ticksErr, afterErr)
}

func (c roundCost) figures(nodes int) []figure {
	return []figure{
		{"CPU of a delivery", "us", 1e6 * c.cpu.Seconds() / float64(c.delivered)},
		{"delay, p50", "ms", millis(percentile(c.delays, 50))},
		{"delay, p99", "ms", millis(percentile(c.delays, 99))},
		{"deliveries lost", "", float64(c.lost)},
		{"cores in use", "%", c.busyPercent},
		{"garbage collections of a node", "", float64(c.collections) / float64(nodes)},
	}
}
