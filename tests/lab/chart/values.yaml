color: red
extra: true
port: 80
hook: 'true' # the command of the hook before an upgrade
