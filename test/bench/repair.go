package main

import (
	"context"
	"database/sql"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"moniker/cluster"
	"moniker/cluster/archive"
	"moniker/fsm/archival"
)

// repairCost holds the cost of checking and repairing an archive of a given size.
type repairCost struct {
	check, checkCPU float64   // wall time and CPU time of a full check, in seconds
	row, rowCPU     []float64 // wall time and CPU time of each row repair, in milliseconds
}

// measureRepair measures a full archive check and the repair of single rows on three nodes. It compares the generated
// archive with an archive a tenth of its size.
func measureRepair(b *bench) error {
	large, err := b.measureRepairCost()
	if err != nil {
		return err
	}
	return b.withGroup(func(g *processGroup) error {
		tenth := &bench{messages: (b.messages + 9) / 10, archiveDir: g.dir}
		small, err := tenth.measureRepairCost()
		if err != nil {
			return err
		}
		name := fmt.Sprintf("%d messages", tenth.messages)
		b.add(fmt.Sprintf("%d messages: a full check", b.messages), "s", large.check).withBaseline(name, small.check)
		b.add("CPU of that check", "s", large.checkCPU).withBaseline(name, small.checkCPU)
		b.add("from reading a bad row until it is served again, p50", "ms", percentile(large.row, 50)).withBaseline(name, percentile(small.row, 50))
		b.add("CPU of all nodes for that repair, p50", "ms", percentile(large.rowCPU, 50)).withBaseline(name, percentile(small.rowCPU, 50))
		return nil
	})
}

func (b *bench) measureRepairCost() (cost repairCost, err error) {
	const rows = 5
	if err := b.generateArchive(); err != nil {
		return cost, err
	}
	err = b.withGroup(func(g *processGroup) error {
		if err := g.addNodesAndAwaitArchiveCheck(3, &initialClusterData{archiveDir: b.archiveDir}); err != nil {
			return err
		}
		cpu, err := g.measureCPU("check", func() (err error) {
			cost.check, err = g.nodes[0].call("check")
			return err
		})
		if err != nil {
			return err
		}
		cost.checkCPU = cpu[0]
		for i := range rows {
			message := b.messages * (i + 1) / (rows + 1)
			if err := flipBit(g.dataDir(0), message); err != nil {
				return err
			}
			cpu, err := g.measureCPU("repair", func() error {
				took, err := g.nodes[0].call(fmt.Sprint("read-until-served ", message))
				cost.row = append(cost.row, took)
				if err == nil {
					_, err = g.nodes[0].call("settle")
				}
				return err
			})
			if err != nil {
				return err
			}
			cost.rowCPU = append(cost.rowCPU, 1e3*sum(cpu))
		}
		return nil
	})
	return cost, err
}

// addNodesAndAwaitArchiveCheck adds nodes and waits until they have checked their archives, so that the startup check
// does not affect later measurements.
func (g *processGroup) addNodesAndAwaitArchiveCheck(count int, seed *initialClusterData) error {
	if err := g.addNodes(count, seed); err != nil {
		return err
	}
	_, err := g.callAll("check")
	return err
}

// flipBit damages a generated message in the archive of a running node. It writes through SQLite, so that no cache hides the damage.
func flipBit(dir string, message int) error {
	db, err := sql.Open("sqlite", filepath.Join(dir, archive.File)+"?_pragma=busy_timeout(10000)&_pragma=wal_autocheckpoint(0)")
	if err != nil {
		return err
	}
	defer db.Close()
	key := rowKey(generatedID(message))
	var data []byte
	if err := db.QueryRow("SELECT data FROM messages WHERE id = ?", key).Scan(&data); err != nil {
		return err
	}
	data[len(data)-16] ^= 1
	_, err = db.Exec("UPDATE messages SET data = ? WHERE id = ?", data, key)
	return err
}

// addRepairCommands registers two commands. "check" runs a full archive check and returns its duration in seconds.
// "read-until-served" polls a damaged message until it is repaired, and returns the wait in milliseconds.
func (c commandHandlers) addRepairCommands(a *cluster.Archive) {
	ctx := context.Background()
	c["check"] = func(string) (float64, error) {
		began := time.Now()
		found, err := a.Check(ctx)
		if found != "" {
			err = errors.New(found)
		}
		return time.Since(began).Seconds(), err
	}
	c["read-until-served"] = func(args string) (float64, error) {
		message, err := strconv.Atoi(args)
		if err != nil {
			return 0, err
		}
		q := archival.Query{Everywhere: true, After: generatedID(message).Previous(), Before: generatedID(message + 1), Limit: 1}
		began := time.Now()
		for tick := time.Tick(10 * time.Millisecond); ; <-tick { // the parent process enforces the timeout
			if p, _ := a.Select(ctx, q); len(p.Rows) > 0 && a.Report().Complete() {
				return millis(time.Since(began)), nil
			}
		}
	}
}
