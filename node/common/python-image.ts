// Holds the command with which a user gets Python packages that cannot travel onto the agents.

export const BUILD_PYTHON_IMAGE =
  'docker buildx build --target locust --build-arg REQUIREMENTS="$(cat requirements.txt)" -t IMAGE --push ' +
  '"$(npm root -g)/loadswarm"';
