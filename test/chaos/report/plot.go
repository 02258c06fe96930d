package report

import (
	"fmt"
	"html"
	"math"
	"slices"
	"strings"
	"time"

	"moniker/test/chaos/record"
)

// Sizes in pixels.
const (
	imageWidth  = 1120
	marginLeft  = 108 // margin for labels
	marginRight = 14
	rowHeight   = 17 // height of a fault's row
	// height of a plot
	plotHeight = 110
	axisHeight = 22 // space for the time axis
)

// svgBuilder builds an SVG from top to bottom.
type svgBuilder struct {
	strings.Builder
	duration time.Duration
	y        float64
	nodes    []string
}

// renderTimeline returns an SVG with faults, leaders and measurements on one time axis.
func renderTimeline(run *record.Run) string {
	p := &svgBuilder{duration: max(run.Took, time.Second), y: 8, nodes: nodeNames(run)}
	if n := len(run.Samples); n > 0 {
		p.duration = max(run.Samples[n-1].At, lastFaultEnd(run.Faults)) + time.Second
	}
	top := p.y
	p.drawLeaders(run.Samples)
	p.drawFaults(run.Faults)
	p.drawPlot("posts a second", run.Samples, []plotLine{
		{"accepted", "ok", func(s record.Sample) float64 { return float64(s.Accepted) }},
		{"failed", "bad", func(s record.Sample) float64 { return float64(s.Failed) }},
	}, false, func(v float64) string { return fmt.Sprintf("%.0f", v) })
	p.drawPlot("slowest post", run.Samples, []plotLine{
		{"", "lat", func(s record.Sample) float64 { return float64(s.Latency.Microseconds()) / 1000 }},
	}, true, func(v float64) string { return time.Duration(v * float64(time.Millisecond)).String() })
	p.drawPlot("memory", run.Samples, p.linesPerNode(func(s record.Sample, n string) float64 { return float64(s.RSS[n]) / (1 << 20) }), false,
		func(v float64) string { return fmt.Sprintf("%.0f MiB", v) })
	p.drawPlot("goroutines", run.Samples, p.linesPerNode(func(s record.Sample, n string) float64 { return float64(s.Goroutines[n]) }), false,
		func(v float64) string { return fmt.Sprintf("%.0f", v) })
	below := &svgBuilder{duration: p.duration, y: p.y}
	below.drawTimeAxis(top)
	return fmt.Sprintf(`<svg viewBox="0 0 %d %.0f" role="img" aria-label="faults, leaders, posts and memory over time">%s%s</svg>`,
		imageWidth, p.y+axisHeight, below.String(), p.String())
}

func lastFaultEnd(faults []record.Fault) (at time.Duration) {
	for _, f := range faults {
		at = max(at, f.To)
	}
	return at
}

func (b *svgBuilder) add(format string, args ...any) { fmt.Fprintf(b, format+"\n", args...) }

func (b *svgBuilder) timeToX(at time.Duration) float64 {
	return marginLeft + (imageWidth-marginLeft-marginRight)*min(at.Seconds()/b.duration.Seconds(), 1)
}

func (b *svgBuilder) drawLabel(y float64, text string) {
	b.add(`<text class="name" x="%d" y="%.1f">%s</text>`, marginLeft-8, y, html.EscapeString(text))
}

// colorClass returns the CSS class of a node's color.
func (b *svgBuilder) colorClass(node string) string {
	return fmt.Sprintf("c%d", slices.Index(b.nodes, node)%8)
}

// drawLeaders draws a bar that shows which node led at each time.
func (b *svgBuilder) drawLeaders(samples []record.Sample) {
	b.drawLabel(b.y+11, "leader")
	for i, s := range samples {
		from := time.Duration(0)
		if i > 0 {
			from = samples[i-1].At
		}
		class, who := "none", "no leader"
		if s.Leader != "" {
			class, who = b.colorClass(s.Leader), s.Leader
		}
		b.add(`<rect class="%s" x="%.1f" y="%.1f" width="%.2f" height="14"><title>%.0f s: %s</title></rect>`,
			class, b.timeToX(from), b.y, b.timeToX(s.At)-b.timeToX(from)+0.3, s.At.Seconds(), html.EscapeString(who))
	}
	at := float64(marginLeft)
	b.y += 28
	for _, n := range b.nodes {
		b.add(`<rect class="%s" x="%.1f" y="%.1f" width="9" height="9"/><text class="key" x="%.1f" y="%.1f">%s</text>`,
			b.colorClass(n), at, b.y-8, at+13, b.y, html.EscapeString(n))
		at += 52
	}
	b.y += 12
}

// drawFaults draws a bar for each fault, with separate rows for each family.
func (b *svgBuilder) drawFaults(faults []record.Fault) {
	families := map[string][]record.Fault{}
	for _, f := range faults {
		name, _, _ := strings.Cut(f.Kind, "-")
		families[name] = append(families[name], f)
	}
	var order []string
	for name := range families {
		order = append(order, name)
	}
	slices.Sort(order)
	for _, name := range order {
		b.drawLabel(b.y+12, name)
		var rows []time.Duration // end time of the last fault drawn in each row
		for _, f := range families[name] {
			at := slices.IndexFunc(rows, func(free time.Duration) bool { return free <= f.From })
			if at < 0 {
				at = len(rows)
				rows = append(rows, 0)
			}
			rows[at] = f.To
			x, width, y := b.timeToX(f.From), max(b.timeToX(f.To)-b.timeToX(f.From), 2), b.y+float64(at*rowHeight)
			_, short, _ := strings.Cut(f.Kind, "-")
			b.add(`<g><title>%s, %.1f s to %.1f s: %s</title><rect class="fault" x="%.1f" y="%.1f" width="%.1f" height="%d" rx="2"/>`,
				html.EscapeString(f.Kind), f.From.Seconds(), f.To.Seconds(), html.EscapeString(f.What), x, y, width, rowHeight-3)
			const letter = 5.6
			if label := strings.TrimSpace(short + " " + strings.Join(f.Node, " ")); float64(len(label))*letter < width {
				b.add(`<text class="in" x="%.1f" y="%.1f">%s</text>`, x+3, y+11, html.EscapeString(label))
			} else if float64(len(short))*letter < width {
				b.add(`<text class="in" x="%.1f" y="%.1f">%s</text>`, x+3, y+11, html.EscapeString(short))
			}
			b.add(`</g>`)
		}
		b.y += float64(len(rows)*rowHeight) + 4
	}
	b.y += 6
}

// plotLine is one line of a plot.
type plotLine struct {
	name, class string
	value       func(record.Sample) float64
}

func (b *svgBuilder) linesPerNode(value func(record.Sample, string) float64) []plotLine {
	var lines []plotLine
	for _, n := range b.nodes {
		lines = append(lines, plotLine{"", "l" + b.colorClass(n), func(s record.Sample) float64 { return value(s, n) }})
	}
	return lines
}

// drawPlot draws a plot. On a logarithmic scale, zero values are left out.
func (b *svgBuilder) drawPlot(name string, samples []record.Sample, lines []plotLine, logarithmic bool, format func(float64) string) {
	top := 0.0
	for _, s := range samples {
		for _, l := range lines {
			top = max(top, l.value(s))
		}
	}
	if top == 0 {
		return
	}
	scale := func(v float64) float64 { return v / top }
	if logarithmic {
		const low = 1
		top = math.Pow(10, math.Ceil(math.Log10(max(top, 10*low))))
		scale = func(v float64) float64 { return math.Log10(max(v, low)/low) / math.Log10(top/low) }
	}
	b.drawLabel(b.y+12, name)
	b.add(`<rect class="frame" x="%d" y="%.1f" width="%d" height="%d"/>`, marginLeft, b.y, imageWidth-marginLeft-marginRight, plotHeight)
	b.add(`<text class="tick" x="%d" y="%.1f">%s</text>`, marginLeft-8, b.y+26, html.EscapeString(format(top)))
	if logarithmic {
		b.add(`<text class="tick" x="%d" y="%.1f">%s</text>`, marginLeft-8, b.y+plotHeight, html.EscapeString(format(1)))
	}
	for _, l := range lines {
		b.drawLine(samples, l, func(v float64) float64 { return b.y + plotHeight*(1-scale(v)) })
	}
	at := marginLeft + 6.0
	for _, l := range lines {
		if l.name != "" {
			b.add(`<text class="key t%s" x="%.1f" y="%.1f">%s</text>`, l.class, at, b.y+12, html.EscapeString(l.name))
			at += 70
		}
	}
	b.y += plotHeight + 10
}

// drawLine draws one line of a plot. It treats a zero as a missing value, unless the line shows a count of posts.
func (b *svgBuilder) drawLine(samples []record.Sample, l plotLine, y func(float64) float64) {
	counted := l.class == "ok" || l.class == "bad"
	var path strings.Builder
	pen := "M"
	for _, s := range samples {
		v := l.value(s)
		if v == 0 && !counted {
			pen = "M"
			continue
		}
		fmt.Fprintf(&path, "%s%.1f %.1f ", pen, b.timeToX(s.At), y(v))
		pen = "L"
	}
	b.add(`<path class="%s" d="%s"/>`, l.class, path.String())
}

// drawTimeAxis draws the time axis below the plots and the grid behind them.
func (b *svgBuilder) drawTimeAxis(top float64) {
	step := time.Second
	for _, s := range []time.Duration{1, 2, 5, 10, 20, 30, 60, 120, 300, 600, 1200, 1800, 3600, 7200} {
		step = s * time.Second
		if b.duration/step <= 14 {
			break
		}
	}
	for at := time.Duration(0); at <= b.duration; at += step {
		b.add(`<line class="grid" x1="%.1f" x2="%.1f" y1="%.1f" y2="%.1f"/>`, b.timeToX(at), b.timeToX(at), top, b.y)
		b.add(`<text class="time" x="%.1f" y="%.1f">%s</text>`, b.timeToX(at), b.y+13, formatAxisTime(at))
	}
}

func formatAxisTime(at time.Duration) string {
	if at < 2*time.Minute {
		return fmt.Sprintf("%.0f s", at.Seconds())
	}
	return fmt.Sprintf("%d:%02d", int(at.Minutes()), int(at.Seconds())%60)
}
