name: agent-1
swarm-key: swarm.key
operators: [ed25519:rpV5ifyBxKSF7rg2TWI2P5mj7cKhIde6OaM8aaqVEhU]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
