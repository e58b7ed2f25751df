name: agent-1
swarm-key: swarm.key
operators: [ed25519:ALDyYhedKl1HCjU9zW6ZUylPbi20WfJkpqPJPwIgkxg]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
