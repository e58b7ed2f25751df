name: agent-1
swarm-key: swarm.key
operators: [ed25519:FfxamIT1Px2P7IX9tT4D-ysBWdYJhVz1K0zejyWH4C0]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
