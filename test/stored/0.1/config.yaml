name: agent-1
swarm-key: swarm.key
operators: [ed25519:ULfesdRlUpIqdBc6eqDrO1EJZ90tPRmTTt5AlIGCl2U]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
