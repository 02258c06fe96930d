// Package recovery implements `moniker restore` and `moniker recover`. Both begin an epoch: a new cluster
// of one node that continues with the state of an old cluster. Every node opens its archive with
// [OpenArchive], which completes an interrupted recovery.
package recovery
