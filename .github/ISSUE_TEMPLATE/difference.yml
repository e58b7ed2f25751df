name: A test behaves differently than under its own tool
description: A k6 script, locustfile or Artillery file sends other requests or gives another result.
labels: [compatibility]
body:
  - type: dropdown
    id: tool
    attributes:
      label: Tool
      options: [k6, Locust, Artillery]
    validations: { required: true }
  - type: input
    id: versions
    attributes:
      label: Versions of that tool and of loadswarm
    validations: { required: true }
  - type: textarea
    id: test
    attributes:
      label: Command and file
      description: The smallest file that shows the difference, without keys, tokens and private hosts.
    validations: { required: true }
  - type: textarea
    id: results
    attributes:
      label: What each of the two does
    validations: { required: true }
