name: agent-1
swarm-key: swarm.key
operators: [ed25519:01SyVuHXKVIYMTcl0NUFrG2iAwx5VYmpgB1GcJlt8bU]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
