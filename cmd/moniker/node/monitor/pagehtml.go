package monitor

// pageTemplate is the HTML template of the status page. Its CSS must not contain comments. html/template would strip
// them, and the CSS would no longer match the hash in the Content-Security-Policy.
const pageTemplate = `<!DOCTYPE html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="refresh" content="2">
<title>{{.Self}}: {{if .Quorum}}{{.Leader}} leads{{else}}no majority{{end}}</title>
<style>
:root { color-scheme: light dark; }
body { font: 15px/1.5 system-ui, sans-serif; max-width: 60rem; margin: 2rem auto; padding: 0 1rem; }
h1 { font-size: 1.3rem; }
h2 { font-size: 1rem; margin: 2rem 0 .5rem; }
dl { display: flex; flex-wrap: wrap; gap: .5rem 3rem; margin: 1rem 0; }
dt { font-size: .8rem; opacity: .7; }
dd { margin: 0; font-size: 1.3rem; font-variant-numeric: tabular-nums; }
table { border-collapse: collapse; width: 100%; }
th { text-align: left; font-size: .8rem; font-weight: normal; opacity: .7; }
th, td { padding: .25rem 1.5rem .25rem 0; border-bottom: 1px solid #8884; overflow-wrap: anywhere; }
.number { text-align: right; font-variant-numeric: tabular-nums; }
.bad { color: #d33; font-weight: bold; }
</style>
</head>
<body>
<h1>moniker, as {{.Self}} sees it</h1>
<dl>
<div><dt>leader</dt><dd>{{if .Leader}}{{.Leader}}{{else}}<span class="bad">none</span>{{end}}</dd></div>
<div><dt>voters serving</dt><dd{{if or (not .Quorum) (lt .Up .Voters)}} class="bad"{{end}}>{{.Up}} of {{.Voters}}</dd></div>
<div><dt>users connected</dt><dd>{{.Sessions}}</dd></div>
<div><dt>messages a second</dt><dd>{{.Lines}}</dd></div>
</dl>
{{if .LoginsSuspended}}<p class="bad">Logins are suspended after a restore or recovery. To see how to resume them: <code>moniker admin status</code></p>
{{end}}<h2>Nodes</h2>
<table>
<tr><th>node</th><th>state</th><th>vote</th><th class="number">users</th><th class="number">applied</th><th class="number">archive</th><th>push</th><th>release</th></tr>
{{range .Nodes}}<tr><td>{{.Name}}</td><td{{if not .Up}} class="bad"{{end}}>{{.State}}</td><td>{{if .Voter}}yes{{else}}no{{end}}</td><td class="number">{{.Sessions}}</td><td class="number">{{.Applied}}</td><td class="number{{if .ArchiveIsUnwell}} bad{{end}}">{{or .Archive "-"}}</td><td{{if .Push.IsTrouble}} class="bad"{{end}}>{{or .Push "-"}}</td><td>{{.Release}}</td></tr>
{{end}}</table>
<h2>Nicknames</h2>
{{if .NamesHidden}}<p>Nicknames are private. An operator can show them here to every visitor of this page: <code>moniker admin setting set page.names 1</code></p>
{{else}}<table>
<tr><th>nickname</th><th>state</th><th>node</th><th class="number">expires</th></tr>
{{range .Names}}<tr><td>{{.Name}}</td><td>{{.State}}</td><td>{{.Nodes}}</td><td class="number">{{.Left}}</td></tr>
{{end}}</table>
{{if .More}}<p>There are more nicknames. To list all: <code>moniker admin nick list</code></p>
{{end}}{{end}}</body>
</html>
`
