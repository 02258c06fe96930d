package match

import (
	"testing"
)

func BenchmarkSearchable(b *testing.B) {
	for name, text := range map[string]string{
		"plain":  "Morning. The backup finished at 04:00, and the restore test is green on all three",
		"names":  "Morning. The job_name finished at 04:00:10, and `restore_test` is green on all three",
		"markup": "Morning. The backup **finished** at 04:00, and the restore test is green on all three",
	} {
		b.Run(name, func(b *testing.B) {
			for b.Loop() {
				Searchable(text)
			}
		})
	}
}
