name: agent-1
swarm-key: swarm.key
operators: [ed25519:Okc-TSY3DL6vAc21jniQm0CtUi0RNxBTZSdSfpjO7Hc]
operator-key: operator.key
allow-target: [127.0.0.1]
log-level: warn
