package bridge

import (
	"io"

	"github.com/spf13/cobra"
)

// Webhook returns the command.
func Webhook(in io.Reader, out, errs io.Writer) *cobra.Command { return &cobra.Command{Use: "webhook"} }
