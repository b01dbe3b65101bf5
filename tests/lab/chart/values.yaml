color: red
extra: true
port: 80
hook: 'true' # the command of the hook before an upgrade
names: [] # of a webhook's certificate, which expires at once while the ConfigMap 'expire' exists
