package bridge

import (
	"io"

	"github.com/spf13/cobra"
)

// IRC returns the command.
func IRC(in io.Reader, out, errs io.Writer) *cobra.Command { return &cobra.Command{Use: "irc"} }
