// Package sim runs whole clusters in virtual time. It uses the real hashicorp/raft, cluster and
// transport code and real TLS, over a network and disks in memory, inside a testing/synctest
// bubble. Hours of leases take seconds, and links can be cut and healed at any time.
//
// New stores the nodes' data in memory. NewOnDisk uses the production file stores, so each write takes real time. Use
// NewOnDisk to test recovery after a restart. Node.OnWrite can kill a process before any write.
//
// Each node has an in-memory archive, unless Options.OpenArchive opens a file. Node.ArchiveFile injects faults into
// the archive. The archive is treated as part of the node's disk when the node crashes, runs out of space, is backed
// up with Node.BackUpDisk or starts a new epoch.
//
// Runs are not deterministic, because select, map order and the scheduler cannot be seeded. They
// are fast enough to find rare failures by repetition.
package sim
