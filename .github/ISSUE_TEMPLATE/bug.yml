name: Something is wrong
description: A command fails, or the load or the results are not what they should be.
labels: [bug]
body:
  - type: markdown
    attributes:
      value: The manual's troubleshooting page may have the answer. Remove keys, tokens and private hosts from all that you paste.
  - type: input
    id: version
    attributes:
      label: Version and system
      description: The output of `loadswarm --version`, your operating system, and the number of agents.
    validations: { required: true }
  - type: textarea
    id: steps
    attributes:
      label: Command and test
      description: The command, and the smallest file that shows the problem. `loadswarm target` starts a server to aim it at.
    validations: { required: true }
  - type: textarea
    id: result
    attributes:
      label: What happened, and what you expected
      description: Include the output and the exit code. If the load was wrong, say what the target counted.
    validations: { required: true }
