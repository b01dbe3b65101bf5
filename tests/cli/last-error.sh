# last_error in templates/status/status-own.sh finds the line of a log that says why a program has ended.
. "$(dirname "$0")/lib.sh"

eval "$(sed -n '/^last_error() {/,/^}/p' "$tests/../templates/status/status-own.sh")"
journal() { printf '%s\n' "$@" | last_error; }
pod() { printf '2026-01-02T03:04:05.6Z stderr F %s\n' "$@" | last_error; }

prints '' last_error </dev/null
prints 'shutting down' pod starting 'I0102 03:04:05.6       1 main.go:7] shutting down' ''
prints 'panic: tocommit(9) is out of range' pod '{"level":"info","msg":"starting"}' 'panic: tocommit(9) is out of range' '' \
	'goroutine 1 [running]:' 'main.main()' '	main.go:31 +0x1d'
prints 'fatal: discovery failed: wal: crc mismatch' pod \
	'{"level":"fatal","ts":"1","msg":"discovery failed","dir":"/x","error":"wal: crc mismatch","stacktrace":"main.main"}' '{"level":"info"}'
prints 'panic: failed to open database: input/output error' pod \
	'{"level":"panic","msg":"failed to open database","path":"/x","error":"input/output error","stacktrace":"main.main"}' \
	'panic: failed to open database' 'goroutine 1 [running]:'
prints 'panic: execute job failed: unmarshal should never fail' pod \
	'{"level":"panic","msg":"execute job failed","job":"server_applyAll","panic":"unmarshal should never fail","stacktrace":"main.main"}'
prints 'fatal: discovery failed: ec13 found data inconsistency with peers: https://10.0.0.2:2380 https://[fd00::3]:2380' pod \
	'{"level":"warn","msg":"found different hash values from remote peer","remote-peer-id":"0","remote-peer-endpoints":["https://10.0.0.2:2380"]}' \
	'{"level":"warn","msg":"found different compact revision values from remote peer","remote-peer-endpoints":["https://10.0.0.4:2380"]}' \
	'{"level":"warn","msg":"found different hash values from remote peer","remote-peer-endpoints":["https://[fd00::3]:2380"],"remote-peer-hash":1}' \
	'{"level":"fatal","msg":"discovery failed","error":"ec13 found data inconsistency with peers","stacktrace":"main.main"}'
prints '03:04:05 C | etcdmain: proto: illegal wireType 7' pod '03:04:05 C | etcdmain: proto: illegal wireType 7' closed
prints 'Error: unknown flag: --odd' pod 'Error: unknown flag: --odd' Usage: '      --v Level'
prints 'flag provided but not defined: -odd' pod 'flag provided but not defined: -odd' Usage: '  etcd [flags]'
prints '"open sa.key: no such file"' pod 'E0102 03:04:05.6       1 run.go:72] "command failed" err="open sa.key: no such file"' 'I0102 a] end'
prints 'containerd: failed to load TOML' journal 'containerd: an earlier error' 'containerd: failed to load TOML' \
	"containerd.service: Failed with result 'exit-code'."
prints "$(printf %0400d 0)" pod "$(printf %05000d 0)"
