name: agent-1
swarm-key: swarm.key
operators: [ed25519:x15SDWx7ngpE4Af0pCKFt9Qoo7uRGORsHxVHSRK7C-E]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
