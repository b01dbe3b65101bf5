# The README's hactl.yaml is read, and its one-line cluster description is written and read back.
readme=$(cd "$(dirname "$0")/../.." && pwd)/README.md
. "$(dirname "$0")/lib.sh"

sed -n '/^```yaml$/,/^```$/{/^```/d;p}' "$readme" >hactl.yaml
[ -s hactl.yaml ] || die "no example in README.md"
hactl config render keepalived m1 2>notes >out
grep -q '10.0.0.9/' out || die "the example's virtual IP is not in keepalived.conf"
prints 'm1 m2 m3 w1' sh -c 'echo $("$HACTL" complete -- join "" | cut -f 1)'

command=$(sed -n 's/^    \(hactl config init .*\) >hactl.yaml$/\1/p' "$readme")
[ -n "$command" ] || die "no 'hactl config init' in README.md"
eval "$command" >made.yaml
prints 'm1 m2 m3 w1' sh -c 'echo $("$HACTL" complete -- join -c made.yaml "" | cut -f 1)'

# The commands that need no machines.
rm hactl.yaml
sed -n '/^## Try it/,/^## Describe/s/^    //p' "${readme%/*}/docs/first-cluster.md" >try
prints 3 grep -c ^hactl try
. ./try >out 2>notes
grep -q "Services lead to its pods" out || die "these commands explain no failover: $(cat notes)"
