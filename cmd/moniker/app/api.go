package app

import "moniker/cmd/moniker/internal/stdio"

// Streams are the standard streams of the process: In, Out and Err.
type Streams = stdio.Streams
