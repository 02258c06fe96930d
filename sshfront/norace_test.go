//go:build !race

package sshfront_test

const raceDetector = false
