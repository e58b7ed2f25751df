// Tells which variables of a shell hold an address, and so may decide where a test sends its load.

const NAME_OF_ADDRESS = /(?:^|[_.-])(?:HOST(?:NAME)?|ENDPOINT|UR[LI]|ADDR(?:ESS)?|SERVERS?|BROKERS?|DOMAIN)$/i;
/** Matches a URL, an IPv4 address, a host with a port, and a host in a usual domain. Other words with dots may be files. */
const ADDRESS =
  /^\w[\w+:]*:\/\/|^(?:\d+(?:\.\d+){3}|localhost|[\w.-]+\.(?:[a-z]+:\d+|com|net|org|io|dev|cloud|internal|local|test|example))(?:$|[:/,])/;
/** A version of four numbers looks like an IPv4 address. */
const NAME_OF_VERSION = /(?:^|[_.-])(?:VERSION|VER|RELEASE|BUILD|TAG)$/i;
const FOUR_NUMBERS = /^\d+(?:\.\d+){3}$/;
/** Libraries read these to describe the machine or to reach the network, which is an agent's own affair. */
const OF_THE_SURROUNDINGS = /^KUBERNETES_|_proxy$/i;

export function holdsAddress(name: string, value: string): boolean {
  if (NAME_OF_VERSION.test(name) && FOUR_NUMBERS.test(value)) return false;
  return (NAME_OF_ADDRESS.test(name) || ADDRESS.test(value)) && !OF_THE_SURROUNDINGS.test(name);
}

const PREFIXES = {
  ci: `CI GITHUB GH ACTIONS RUNNER GITLAB GITEA FORGEJO JENKINS HUDSON BUILD BUILDKITE CIRCLE TRAVIS BITBUCKET DRONE TEAMCITY
    SEMAPHORE CODEBUILD APPVEYOR BAMBOO HARNESS SYSTEM AGENT VSTS VSS ENDPOINT_URL GIT SVN SONAR CODECOV`,
  packages: `NPM YARN PNPM COREPACK BUN NVM FNM VOLTA PIP PIPENV UV POETRY PDM CONDA MAMBA PYENV CARGO RUSTUP MAVEN GRADLE GEM
    BUNDLE NUGET DOTNET COMPOSER HOMEBREW NIX MISE ASDF SDKMAN HF PLAYWRIGHT PUPPETEER`,
  desktops: `DBUS GNOME GTK KDE QT PULSE WAYLAND WSL2? XPC VSCODE CODESPACES? GITPOD DEBUGINFOD`,
  services: `DOCKER BUILDKIT CONTAINER TESTCONTAINERS HELM AWS ECS AZURE MSI GOOGLE GCE CLOUDSDK TF VAULT OTEL DD SENTRY
    ANTHROPIC OPENAI`,
  // The command reads the settings of the tools itself.
  tools: `K6 LOCUST ARTILLERY JMETER`,
};
const NAMES = `GO(?:PROXY|SUMDB|PRIVATE|NOPROXY|NOSUMDB|INSECURE|FLAGS) (?:JOB|RUN|CHANGE)_(?:\\w*DISPLAY_)?URL
  (?:\\w+_)?(?:PROXY|MIRRORS?|REGISTRY|DOWNLOAD)(?:_(?:URL|HOST|SERVER))? (?:JAVA|NODE|PYTHON|RUBY|GOLANG)_\\w*URL REMOTE_?HOST`;
const anyOf = (words: string): string => `(?:${words.replace(/\s+/g, "|")})`;
/** An ordinary shell or CI job has many addresses that other programs have put there, or that are meant for them. */
const OF_OTHER_PROGRAMS = new RegExp(`^${anyOf(Object.values(PREFIXES).join(" "))}_|^${anyOf(NAMES)}$`, "i");
/** Kubernetes gives a pod these variables for each service of its namespace. */
const OF_A_SERVICE = /_SERVICE_HOST$|_PORT(?:_\d+_[A-Z]+(?:_ADDR)?)?$/;
const ON_THIS_MACHINE = /^(?:$|\/|(?:file|unix):)/;

/** Returns true if a variable of the shell holds an address that the user may have set for a test. */
export function isUsersAddress(name: string, shell: Readonly<Record<string, string>>): boolean {
  const value = shell[name]!;
  if (!holdsAddress(name, value) || OF_OTHER_PROGRAMS.test(name)) return false;
  if (ON_THIS_MACHINE.test(value) || value === shell["HOSTNAME"]) return false;
  return !(Object.hasOwn(shell, "KUBERNETES_SERVICE_HOST") && OF_A_SERVICE.test(name));
}
