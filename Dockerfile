# syntax=docker/dockerfile:1
# docker buildx build --platform linux/amd64,linux/arm64 --sbom=true --provenance=true -t loadswarm:0.11.0 .
# With Python and Locust: add --target locust, and tag the image loadswarm-locust.
# With Java and JMeter: add --target jmeter, and tag the image loadswarm-jmeter.
# With Chromium: add --target browser, and tag the image loadswarm-browser.
# Without a Docker daemon: npm run -s image -- --out loadswarm.tar

ARG NODE=26-slim
ARG DEBIAN=trixie-slim
# The target locust is built on this image. One such as python:3.11 also has a compiler for packages without a wheel.
ARG BASE=python:3.15-slim-trixie
# The Groovy of JMeter 5.6 fails on recent versions of Java.
ARG JAVA=17-jdk

FROM node:${NODE} AS build
# strip makes the Node binary a fifth smaller. No npm package needs a compiler.
RUN apt-get update && apt-get install -y --no-install-recommends binutils && rm -rf /var/lib/apt/lists/*
RUN strip -s -o /node "$(command -v node)"
WORKDIR /src
COPY package*.json ./
# A clone has a lock file. npm leaves that out of the package, whose own dependencies have exact versions.
RUN npm "$([ -e package-lock.json ] && echo ci || echo install)" --omit=dev --ignore-scripts --no-audit --no-fund \
  --omit-lockfile-registry-resolved
COPY . .
RUN node k8s/image/assemble.ts /app

# All images add the program last, so that a change to it rebuilds no other layer.
FROM debian:${DEBIAN} AS base
# Node links to libatomic, which the base image lacks.
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/* \
  && groupadd --gid 65532 loadswarm \
  && useradd --uid 65532 --gid 65532 --home-dir /tmp --no-create-home --shell /usr/sbin/nologin loadswarm
COPY --from=build /node /usr/local/bin/node
COPY --from=build /src/k8s/image/loadswarm /usr/local/bin/loadswarm
WORKDIR /app
# The compile cache is only read, so the file system may be read-only. node/cli/heap.ts explains the malloc setting.
ENV NODE_COMPILE_CACHE=/app/.cache NODE_COMPILE_CACHE_PORTABLE=1 NODE_ENV=production MALLOC_MMAP_THRESHOLD_=32768
USER 65532:65532
# The ports are for the mesh, the API (on loopback by default), and probes with metrics.
EXPOSE 7400 7480 7481
# Kubernetes uses its own probes. This check uses the address in LOADSWARM_HEALTH, or else the API's.
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s --retries=6 \
  CMD ["node", "-e", "fetch('http://'+(process.env.LOADSWARM_HEALTH||process.env.LOADSWARM_API||'127.0.0.1:7480').replace(/\\[([\\d.]+)\\]/,'$1')+'/livez').then(r=>process.exit(r.ok?0:1),()=>process.exit(1))"]
ENTRYPOINT ["node", "/app/bundles/main.mjs"]
CMD ["agent"]

# A stage has only one parent, so this one repeats the stage base on Python's image. A test keeps the two equal.
FROM ${BASE} AS python-base
RUN apt-get update && apt-get install -y --no-install-recommends libatomic1 && rm -rf /var/lib/apt/lists/* \
  && groupadd --gid 65532 loadswarm \
  && useradd --uid 65532 --gid 65532 --home-dir /tmp --no-create-home --shell /usr/sbin/nologin loadswarm
COPY --from=build /node /usr/local/bin/node
COPY --from=build /src/k8s/image/loadswarm /usr/local/bin/loadswarm
WORKDIR /app
ENV NODE_COMPILE_CACHE=/app/.cache NODE_COMPILE_CACHE_PORTABLE=1 NODE_ENV=production MALLOC_MMAP_THRESHOLD_=32768
USER 65532:65532
EXPOSE 7400 7480 7481
HEALTHCHECK --interval=10s --timeout=5s --start-period=10s --retries=6 \
  CMD ["node", "-e", "fetch('http://'+(process.env.LOADSWARM_HEALTH||process.env.LOADSWARM_API||'127.0.0.1:7480').replace(/\\[([\\d.]+)\\]/,'$1')+'/livez').then(r=>process.exit(r.ok?0:1),()=>process.exit(1))"]
ENTRYPOINT ["node", "/app/bundles/main.mjs"]
CMD ["agent"]

FROM python-base AS locust
# The adapter replaces parts of Locust, so this is the version that .ci/run tests.
ARG LOCUST="locust==2.49.0"
USER 0:0
RUN python3 -m venv /opt/locust && /opt/locust/bin/pip install --no-cache-dir "${LOCUST}"
# Compiled packages without a wheel cannot travel with a run. Add them with --build-arg REQUIREMENTS="$(cat requirements.txt)".
ARG REQUIREMENTS=""
RUN [ -z "${REQUIREMENTS}" ] || { printenv REQUIREMENTS >/tmp/requirements.txt \
  && /opt/locust/bin/pip install --no-cache-dir -r /tmp/requirements.txt && rm /tmp/requirements.txt; }
ENV LOADSWARM_PYTHON=/opt/locust/bin/python PATH=/opt/locust/bin:${PATH}
USER 65532:65532
COPY --from=build /app /app

FROM eclipse-temurin:${JAVA} AS java
# The adapter extends classes of JMeter, so this is the version that .ci/run tests.
ARG JMETER=5.6.3
ARG JMETER_SHA512=5978a1a35edb5a7d428e270564ff49d2b1b257a65e17a759d259a9283fc17093e522fe46f474a043864aea6910683486340706d745fcdf3db1505fd71e689083
ADD https://archive.apache.org/dist/jmeter/binaries/apache-jmeter-${JMETER}.tgz /jmeter.tgz
RUN echo "${JMETER_SHA512}  /jmeter.tgz" | sha512sum --check && mkdir /opt/jmeter \
  && tar -xzf /jmeter.tgz -C /opt/jmeter --strip-components=1 --no-same-owner \
  && rm -rf /opt/jmeter/docs /opt/jmeter/printable_docs

FROM base AS jmeter
COPY --from=java /opt/java/openjdk /opt/java/openjdk
COPY --from=java /opt/jmeter /opt/jmeter
ENV LOADSWARM_JMETER=/opt/jmeter JAVA_HOME=/opt/java/openjdk PATH=/opt/java/openjdk/bin:${PATH}
COPY --from=build /app /app

FROM base AS browser
USER 0:0
# These fonts have the sizes of Arial, Times and Courier, so pages keep their layout.
RUN apt-get update && apt-get install -y --no-install-recommends chromium fonts-liberation && rm -rf /var/lib/apt/lists/*
# Chromium's sandbox needs user namespaces, which the default seccomp profile of a container forbids.
ENV LOADSWARM_BROWSER=/usr/bin/chromium K6_BROWSER_ARGS=no-sandbox
USER 65532:65532
COPY --from=build /app /app

# The last stage is the default target, which has no Python, Java or Chromium.
FROM base AS loadswarm
COPY --from=build /app /app
