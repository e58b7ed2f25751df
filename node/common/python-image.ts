// Writes the command with which a user gets Python packages that cannot travel onto the agents.

/**
 * The stock image has no compiler, and old versions of a package have no wheels for its Python. So the image is built on
 * Python's own, in the user's version. `locust` is the user's version of Locust, since ours may need a later Python.
 */
export function pythonImageCommand(python = "3", locust?: string): string {
  const args = [
    `BASE=python:${python}`,
    ...(locust === undefined ? [] : [`LOCUST=locust==${locust}`]),
    'REQUIREMENTS="$(cat requirements.txt)"',
  ];
  const flags = args.map((each) => `--build-arg ${each}`).join(" ");
  return `docker buildx build --target locust ${flags} -t IMAGE --push "$(npm root -g)/loadswarm"`;
}
