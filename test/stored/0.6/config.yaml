name: agent-1
swarm-key: swarm.key
operators: [ed25519:Rt2L6GQkC9DJ0-pJM3qiEfJnbj4RpNJtUg55620NDp4]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
