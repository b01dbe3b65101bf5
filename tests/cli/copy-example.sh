# The example's copyCommand copies both files, and fails if the backup's file system is not mounted.
. "$(dirname "$0")/lib.sh"

command=$(sed -n "s#/mnt/backup#$work/backup#g; s/^ *copyCommand: //p" "$tests/../docs/examples/production.yaml")
mkdir backup && touch a.db a.db.pki.tar
! sh -c "$command" sh a.db a.db.pki.tar || die "it succeeds without a mount"
prints '' ls backup
sh -c "mountpoint() { :; }; $command" sh a.db a.db.pki.tar || die "it fails with a mount"
prints "$(printf '%s\n' backup/data/a.db backup/keys/a.db.pki.tar)" ls backup/data/a.db backup/keys/a.db.pki.tar
