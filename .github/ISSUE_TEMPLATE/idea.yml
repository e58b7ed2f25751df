name: Something is missing
description: There is a test that you cannot write or run.
labels: [enhancement]
body:
  - type: textarea
    id: need
    attributes:
      label: What you want to test
      description: Describe the goal, and how you reach it today.
    validations: { required: true }
